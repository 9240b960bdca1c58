package node

import (
	"context"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/node/command"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/wal"
)

// leadership is one term as primary: etcd's word for it, and the log that is written in it.
type leadership struct {
	term     *etcdfence.Term
	appender *wal.Appender
	first    bool // the shard had no primary before
	warned   bool // warnHead has, and it has not become better since

	encrypter atomic.Pointer[wal.Encrypter] // nil: entries are in plain text
	keysWait  trouble                       // what keeps it from a newer one

	headAtMost atomic.Int64 // bytes of the head at the last commit

	sealer *s3segments.Sealer
	check  logCheck
	end    context.CancelCauseFunc // ends the term

	// away tells whether and since when object storage cannot be reached.
	away func() (s3segments.Outage, bool)
	// refuse is Config.RefuseWrites.
	refuse func() error
}

// Valid implements engine.Term.
func (p *leadership) Valid() bool { return p.term.Valid() }

// Add implements engine.Term.
func (p *leadership) Add(u *wal.Unit) (uint64, error) { return p.appender.Add(u) }

// Committed implements engine.Term.
func (p *leadership) Committed() uint64 { return p.appender.Committed() }

// maxQueue is how many bytes of effects may wait to be committed before nothing
// more is executed, give or take one command.
const maxQueue = 64 << 20

// queueLimit is maxQueue, or less where the queue alone would fill the head before there is anything to seal.
func (p *leadership) queueLimit() int64 { return min(maxQueue, p.term.HeadLimit()/2) }

// Full implements engine.Term.
func (p *leadership) Full() bool {
	return p.appender.QueuedBytes() > p.queueLimit() || p.outrunsSealer()
}

// WaitRoom implements engine.Term.
func (p *leadership) WaitRoom(ctx context.Context) error {
	if err := p.appender.WaitRoom(ctx); err != nil || !p.outrunsSealer() {
		return err
	}
	return p.sealer.WaitSegment(ctx)
}

// outrunsSealer tells whether writes are to wait for the sealer: from three quarters of the head on, for as long as
// it advances. So those who write faster than S3 takes it are slowed, and refused only when S3 fails or stands still.
// A head that is fuller, as after an outage, takes some writes with every segment on its way down.
// Every command asks, so it takes no lock while the head has room.
func (p *leadership) outrunsSealer() bool {
	limit, queued := p.term.HeadLimit(), p.appender.QueuedStored()
	room := limit - limit/4 - queued
	return p.headAtMost.Load() > room && p.term.HeadBytes() > room && p.sealer.Advancing() && queued >= p.sealer.Allowance()
}

// warnHead logs when the head passes half of its limit, and when it is back
// below a quarter. It is called from the appender's goroutine alone.
func (p *leadership) warnHead(log *slog.Logger) {
	used, limit := p.term.HeadBytes(), p.term.HeadLimit()
	switch {
	case !p.warned && used > limit/2:
		p.warned = true
		args := []any{"head_bytes", used, "limit_bytes", limit, "sealed_seq", p.sealedSeq()}
		if o, away := p.away(); away {
			args = append(args, "object_storage_away_since", o.Since, "reason", o.Reason())
		}
		log.Warn("the log head is more than half full; at its limit writes are refused", args...)
	case p.warned && used < limit/4:
		p.warned = false
		log.Warn("the log head has room again", "head_bytes", used, "limit_bytes", limit)
	}
}

// headReserve is kept free below the head's limit for what is executed but not
// yet encoded: entry headers, keys and the epoch's opening entry.
const headReserve = 64 << 10

// Admit decides whether a write of size bytes of arguments finds room in
// the head once everything queued is in it. A large one counts as the reference that
// is there in its place. What is counted here is never less
// than what will be stored, so the hard limit in the append (invariant 7) is
// met only by a command whose effects are much larger than itself.
func (p *leadership) Admit(size int64) error {
	if p.refuse != nil {
		if err := p.refuse(); err != nil {
			return err
		}
	}
	used, limit := p.term.HeadBytes()+p.appender.QueuedStored(), p.term.HeadLimit()
	stored := etcdfence.StoredBytes(int(size))
	space, left := p.term.Space()
	if err := judgeSpace(space, left, stored+p.appender.QueuedStored()); err != nil {
		return err
	}
	outage, away := p.away()
	if away && size > etcdfence.DefaultMaxInline {
		return command.Error(fmt.Sprintf("LOGFULL a write of %d bytes goes to the log by way of object storage, which has been away since %s (%v); smaller writes are accepted",
			size, outage.Since.UTC().Format(time.RFC3339), outage.Reason()))
	}
	if used+stored+headReserve <= limit {
		return nil
	}
	if stored+headReserve > limit {
		return command.Error(fmt.Sprintf("ERR a write of %d bytes takes up to %d bytes of the log head, which may have %d at most and keeps %d of them free",
			size, stored, limit, headReserve))
	}
	if away {
		return command.Error(fmt.Sprintf("LOGFULL the log head holds %d of at most %d bytes because object storage has been away since %s (%v); reads go on, writes resume by themselves when it is back",
			used, limit, outage.Since.UTC().Format(time.RFC3339), outage.Reason()))
	}
	return command.Error(fmt.Sprintf("LOGFULL the log head holds %d of at most %d bytes and is being sealed to object storage; try again", used, limit))
}
