package engine

import (
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/replyset"
	"github.com/redoubtdb/redoubt/internal/broken"
	"github.com/redoubtdb/redoubt/internal/resp"
	"github.com/redoubtdb/redoubt/node/pubsub/broker"
	"github.com/redoubtdb/redoubt/node/pubsub/tracking"
	"github.com/redoubtdb/redoubt/relay/resume"
)

// Confirmation tells the relay that the requests before In are answered by the replies so far. It leaves with those
// replies, and so after their commit. There is none inside MULTI: the relay sends the whole transaction again.
// A spoiled transaction is the exception. It needs no queue, and the next primary might not refuse the same command.
type Confirmation struct {
	In    uint64        // 0 after a command: there is no confirmation
	Token []byte        // nil: the last one stays in force
	Pin   resume.Reason // in place of a token: the connection is not resumable for now
	// Ask makes the relay acknowledge the replies at once, instead of with its next request.
	Ask bool
}

// Link is a connection's link to its relay. The engine calls it with its lock held, and no method may wait.
type Link interface {
	// Confirm sends replies and a confirmation after all earlier output, once seq is committed.
	Confirm(c Confirmation, replies []byte, seq, generation uint64)
	// Broken reports whether the link has failed. If not, and the client is gone, this node has closed it on purpose.
	Broken() bool
	// Finished reports whether the relay has said that it will not resume.
	Finished() bool
}

// Resumable is a session whose relay can continue it on another link (package resume). It lasts for one link and
// one term. The engine's lock guards it, and is taken before mu.
type Resumable struct {
	s       *Session
	link    Link
	carrier string
	term    *term

	view   sessionView   // as of the last confirmation
	pin    resume.Reason // in force at the relay
	issued time.Time     // of the last token or pin; zero before the first
	aged   uint64        // the generation of records at that time

	resumed bool          // it has had an earlier link
	doubt   uint64        // requests up to this offset may have run before
	waited  time.Duration // by the first request, on earlier links
	replay  []byte        // stored replies, until Start
	tied    bool          // the session that follows them cannot be restored

	tracking *tracking.Options // of a resumed session, until Start

	receipt *replyset.Receipt
	holds   bool // its record may be large

	request  request
	verified uint64 // the version of the data that the journal's references are right for

	mu      sync.Mutex
	journal replyset.Journal
	handed  uint64 // In of the last confirmation that the connection's output has
}

// Link is nil unless the session is resumable. The client's own goroutine may ask without the lock.
func (s *Session) Link() Link {
	if s.resumable == nil {
		return nil
	}
	return s.resumable.link
}

// request is the command that runs or is blocked.
type request struct {
	end          uint64 // its request offset
	confidential bool   // its reply must not be stored
	start        int    // length of the batch's replies when it began; invalidations of evicted keys may precede its own
	blocked      bool
	finished     bool
	counted      int // length of the batch's replies when it finished
	confirmation Confirmation
}

// Run is Engine.Run for a command that ends at request offset end. acked is the relay's last acknowledgement.
// An error may be a Refusal.
func (r *Resumable) Run(out *resp.Writer, args [][]byte, end, acked uint64) (Ran, Confirmation, error) {
	s, e := r.s, r.s.e
	if e.term != r.term && e.term != nil { // the connection may have continued elsewhere in between
		return Ran{}, Confirmation{}, ErrLost
	}
	cmd, _ := e.offered.Lookup(args)
	r.request = request{end: end, start: len(out.B), confidential: s.wouldRun(cmd, args, mayRevealSecrets)}
	if r.inDoubt() && (s.wouldRun(cmd, args, unsafeToRepeat) || s.publishesUnadmitted(cmd) || s.publishesInCluster(cmd)) {
		return Ran{}, Confirmation{}, Refusal(resume.Unlogged)
	}
	if e.scripts.slow == nil {
		if e.undo.published = false; r.inDoubt() {
			e.Resumables.messages = e.Broker.Mark()
			defer func() { e.Resumables.messages = broker.Mark{} }()
		}
	}
	r.mu.Lock()
	r.journal.Ack(acked)
	r.mu.Unlock()

	before := len(out.B)
	ran, err := e.Run(s, out, args)
	switch {
	case err != nil || ran.Outcome.Pending():
		return ran, Confirmation{}, err
	case ran.Outcome != Answered:
		r.request.blocked = true
		r.Skip(len(out.B) - before)
		return ran, Confirmation{}, nil
	case r.inDoubt() && cmd != nil && cmd.Flags&command.OpensQueue != 0 && s.tx == nil:
		// The client may have seen it succeed, and its commands must not run one by one.
		return ran, Confirmation{}, Refusal(resume.ReplyChanged)
	case !r.request.finished: // during a slow script
		r.finish(out, before, false)
	}
	r.countOwnPushes(out)
	return ran, r.request.confirmation, nil
}

func (r *Resumable) inDoubt() bool { return r.request.end <= r.doubt }

// requeues reports whether the client may already have the reply QUEUED to a command. Such a command is not refused for
// lack of memory or of room in the log, or for stopped writes, which EXEC checks again.
func (s *Session) requeues(cmd *command.Command) bool {
	return s.resumable != nil && s.queues(cmd) && s.resumable.inDoubt() && !broken.Is(broken.RequeueRefused)
}

// publishesUnadmitted reports whether a command runs a transaction that publishes and is not admitted as a write. While
// the log head is full, that gets no record. cmd may be nil.
func (s *Session) publishesUnadmitted(cmd *command.Command) bool {
	tx := s.tx
	return cmd != nil && cmd.Flags&command.RunQueue != 0 && tx != nil && tx.publishes && !tx.spoiled &&
		tx.flags&command.Write == 0 && !tx.scripts && !broken.Is(broken.RepublishedByExec)
}

// publishesInCluster reports whether a cluster client's command is a message on its own. If its slot has moved, endUnit
// would see no message, and the client would publish it again at the new shard. cmd may be nil.
func (s *Session) publishesInCluster(cmd *command.Command) bool {
	return s.peer.Cluster && cmd != nil && broker.Publishes(cmd) && !s.queues(cmd)
}

// endUnit precedes Engine.endUnit for the request's unit. Its reply is what out has from before on, unless it is blocked.
func (r *Resumable) endUnit(out *resp.Writer, before int, cmd *command.Command) error {
	e := r.s.e
	logs := !e.unit.Empty()
	if !logs && e.undo.published && e.aborted == nil {
		if r.inDoubt() { // messages of a unit without a record were sent at once
			e.pushes.Reset()
			e.Broker.Rewind(e.Resumables.messages)
			return Refusal(resume.Unlogged)
		}
		// A script or transaction might write when it is repeated, and then pass the check above.
		logs = !broker.Publishes(cmd) && (e.admission.granted() && !broken.Is(broken.UnrecordedMessage) || mayLogRecords(e))
	}
	if r.s.waited == nil {
		r.finish(out, before, logs)
	} else if logs { // XREADGROUP has created its consumer, which earlier reads must not see
		r.mu.Lock()
		defer r.mu.Unlock()
		r.record(r.journal.In, nil)
	}
	return nil
}

// finish notes the request's reply, which out has from before on. If logs, it adds the record to the unit under way.
func (r *Resumable) finish(out *resp.Writer, before int, logs bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	s, q := r.s, &r.request
	q.finished, q.counted, r.waited = true, out.Len(), 0
	if s.tx == nil || s.tx.spoiled && !broken.Is(broken.UnconfirmedRefusal) {
		view := viewOf(s)
		changed := view != r.view
		if changed {
			r.view = view
			r.journal.SessionChanged()
		}
		if changed || r.stale(s.e.stats.Started.Add(s.e.stats.Clock())) {
			q.confirmation = r.issue()
		}
		q.confirmation.In = q.end
	}
	reply := out.B[before:]
	if out.Over { // the reply is cut short, and the connection ends without it
		r.journal.Skip(1)
	}
	if q.confidential || !out.Complete() || out.Over {
		r.journal.Skip(out.Len() - before)
		reply = nil
	}
	if logs && s.tx == nil {
		r.record(q.end, reply)
	} else {
		r.journal.Read(q.end, reply)
	}
}

// record adds the connection's record to the unit under way. mu is held.
func (r *Resumable) record(in uint64, reply []byte) {
	if r.pin == resume.OldFormat || r.pin != "" && r.journal.SessionAcked() || broken.Is(broken.UnloggedReply) {
		r.journal.Read(in, reply) // the relay will not resume
		return
	}
	e := r.s.e
	r.verifyReferences() // for a read that has deleted expired keys
	size := e.unit.Size()
	e.Resumables.log(e.term, e.ks.Replies(), &r.journal, in, reply)
	if r.holds || r.journal.Unacked() > replyset.SmallReplies {
		r.holds = e.Resumables.holders.Wrote(e.ks.Replies(), r.journal.ID, r.receipt)
		r.request.confirmation.Ask = r.holds
	}
	e.Resumables.holders.Trim(e.ks.Replies(), e.Resumables.logChange)
	e.Resumables.gate.Signal() // the record may have shrunk
	e.Health.RecordBytes.Add(uint64(e.unit.Size() - size))
}

// shorten takes the time that the request has waited on earlier links off its timeout, given as in command.Wait.
func (r *Resumable) shorten(until, now int64) int64 {
	if waited := take(&r.waited); until > 0 && waited > 0 {
		return max(until-waited.Milliseconds(), now+1)
	}
	return until
}

// Skip counts n bytes of output that no command has accounted for: pushes, and what resp.Writer.Fill adds.
// The engine's lock is not needed.
func (r *Resumable) Skip(n int) {
	if n > 0 {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.journal.Skip(n)
	}
}

// Push counts a push of n bytes. It returns the pin that must precede it, if any.
func (r *Resumable) Push(n int) resume.Reason {
	if r.Skip(n); r.pin != "" {
		return ""
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.view = sessionView{tied: true}
	r.journal.SessionChanged()
	r.journal.SetSession(tiedSession)
	r.pin = resume.SessionState
	return r.pin
}

// RanAside notes a command of Engine.Aside. The engine's lock is not held.
func (r *Resumable) RanAside(end uint64, reply []byte) Confirmation {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.journal.Read(end, reply)
	return Confirmation{In: end}
}

// Handed notes that the connection's output has a confirmation. The engine's lock is not needed.
func (r *Resumable) Handed(in uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.handed = in
}

// Acked notes that the relay will not resume from before a reply offset. The engine's lock is not needed.
func (r *Resumable) Acked(out uint64) { r.receipt.Ack(out) }

// MayMove reports whether all requests that may have run on an earlier link are finished. A planned move would
// forget which those are. The engine's lock is not needed.
func (r *Resumable) MayMove() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.journal.In >= r.doubt
}

// Stored is the size of the replies that Start will send. The engine's lock is not needed.
func (r *Resumable) Stored() int64 { return int64(len(r.replay)) }

// Memory is what is kept for the connection's next record. The engine's lock is not needed.
func (r *Resumable) Memory() int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return int64(r.journal.Memory())
}

// wouldRun reports whether a request would now run a command for which is holds. cmd may be nil.
func (s *Session) wouldRun(cmd *command.Command, args [][]byte, is func(*command.Command, [][]byte) bool) bool {
	if cmd == nil || s.queues(cmd) {
		return false
	}
	if cmd.Flags&command.RunQueue != 0 && s.tx != nil {
		for _, q := range s.tx.commands {
			if is(q.cmd, q.args) {
				return true
			}
		}
	}
	return is(cmd, args)
}

// mayRevealSecrets reports whether a reply may hold passwords or their hashes, which readers of the log must not get.
func mayRevealSecrets(cmd *command.Command, _ [][]byte) bool {
	return cmd.Flags&(command.Admin|command.SecretReply) != 0
}

// unsafeToRepeat reports whether a command may have had an effect although its connection has no record of it.
func unsafeToRepeat(cmd *command.Command, args [][]byte) bool {
	if cmd.Unrepeatable != nil {
		return cmd.Unrepeatable(args)
	}
	if cmd.Flags&command.Repeatable != 0 {
		return false
	}
	// Another session may write an index definition on the client's behalf.
	return cmd.Flags&command.Admin != 0 || cmd.Categories&command.CatSearch != 0 && cmd.Flags&command.Write != 0
}
