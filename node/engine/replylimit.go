package engine

import (
	"fmt"
	"math"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/internal/resp"
)

// A write must not commit if the node would then drop its reply, which may be the only copy of what it has removed.
// So a write whose reply may be too large runs under a savepoint (replysize.go), and is rolled back if it is.
// A reply that fits alone is never refused because of others: its command waits instead (flow.go).

const (
	// shortReply is a size that is never refused, because the error would be no shorter.
	shortReply = 256
	// noBound stands for a limit that is not set. Sums of a few do not overflow.
	noBound = math.MaxInt64 / 8
)

// ReplyBounds are the limits on replies, in bytes. 0 means no limit.
type ReplyBounds struct {
	Hard    int64 // one client's unsent replies: client-output-buffer-limit
	Largest int64 // one reply, by maxmemory-clients
	// Reads answers a read whose reply is too large with an error, instead of closing its connection.
	Reads bool
}

// replyRoom is how large the reply of one unit may be. The zero value checks nothing.
type replyRoom struct {
	ReplyBounds
	write int64 // the limit if the unit writes
	start int   // the length of the earlier replies
}

func orNoBound(limit int64) int64 {
	if limit == 0 {
		return noBound
	}
	return min(limit, noBound)
}

// room applies the bounds to a client with so many unsent bytes.
func (b ReplyBounds) room(unsent int64) replyRoom {
	return replyRoom{ReplyBounds: b, write: max(min(orNoBound(b.Largest), orNoBound(b.Hard)-unsent), shortReply)}
}

// beginReply returns the room for the next reply to s, and limits out accordingly.
func beginReply(s *Session, out *resp.Writer) replyRoom {
	bounds := s.e.Limits.Replies
	if bounds == nil || s.client == nil || s.reply != replyOn {
		return replyRoom{}
	}
	b, unsent := bounds(), int64(out.Len())
	if b.Hard > 0 {
		unsent += s.client.Buffers().Held
		if s.resumable != nil {
			const token = 1 << 10
			unsent += b.Hard/1024 + token // the limit also counts the link's frames
		}
	}
	r := b.room(unsent)
	r.start = out.Len()
	if b.Largest > 0 {
		out.Limit = int(min(int64(r.start)+b.Largest, orNoBound(b.Hard)))
	}
	return r
}

// check returns the error that must replace the reply, if any.
func (r *replyRoom) check(out *resp.Writer, wrote bool) error {
	if r.write == 0 || !out.Over && (!wrote || int64(out.MaxLen()-r.start) <= r.write) {
		return nil
	}
	switch hard := r.write < orNoBound(r.Largest); {
	case !wrote && (hard || !r.Reads):
		return nil // the connection is closed, as in Redis
	case hard:
		return fmt.Errorf("the reply exceeds client-output-buffer-limit (%d bytes)", r.Hard)
	}
	return errReplyTooLarge(r.Largest)
}

func errReplyTooLarge(limit int64) error {
	return fmt.Errorf("the reply exceeds the %d bytes that maxmemory-clients allows", limit)
}

// refuseOversized replaces a read's reply that was made in the background, and has exceeded out's limit, by an error.
// At a limit that an operator has chosen it changes nothing, so the connection is closed, as for other reads.
func (l *Limits) refuseOversized(out *resp.Writer) {
	if !out.Over || l.Replies == nil {
		return
	}
	b, limit := l.Replies(), int64(out.Limit)
	if !b.Reads || limit == b.Hard {
		return
	}
	out.Discard(0)
	out.Over = false
	out.Error("ERR " + errReplyTooLarge(limit).Error())
}

// end follows a unit's outermost command, whose reply is what out has from before on. tx is the transaction that
// was open before it, if any.
func (r *replyRoom) end(s *Session, out *resp.Writer, before int, cmd *command.Command, tx *transaction) {
	switch {
	case r.write == 0:
	case !out.Over:
		out.Limit += int(r.Largest / 2) // for the client's own pushes, which follow the commit
	case onlyReads(cmd, tx):
		if err := r.check(out, false); err != nil {
			discardReply(s, out, before)
			out.Over = false
			out.Error("ERR " + err.Error())
		}
	}
}

func onlyReads(cmd *command.Command, tx *transaction) bool {
	if cmd.Flags&command.RunQueue == 0 || tx == nil {
		return cmd.Flags&command.ReadOnly != 0
	}
	for _, q := range tx.commands {
		if q.cmd.Flags&command.ReadOnly == 0 {
			return false
		}
	}
	return true
}

// discardReply takes back what out has from before on, so that an error can replace it.
func discardReply(s *Session, out *resp.Writer, before int) {
	out.Discard(before)
	if r := s.resumable; r != nil {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.journal.Prune()
	}
}
