package engine

import (
	"time"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/node/replica/fresh"
)

// Reads of a replica that are never stale. Such a read is not run (Behind) before the client has a ticket of
// Engine.Fresh that covers the data. The ticket is good for all that the client had sent when it was
// taken, so a pipeline waits once.

// Freshness is what a client has said with CLIENT FRESH. Its numbers go from node to node in State.
type Freshness uint8

const (
	freshAsNode Freshness = iota // nothing: replica-fresh-reads decides
	freshOn
	freshOff
)

// expirySlack is by how many milliseconds the log's time must have passed a key's expiry. An entry is
// stamped when it is sent, so those behind it may hold commands that ran earlier and prolonged the key.
const expirySlack = 1000

// newReplicaPeriod is how long a client that asked a Sentinel may still take a new replica for the primary. The node
// may have stepped down or restarted between the Sentinel's reply and the client's connection.
const newReplicaPeriod = 5 * time.Second

// becomeReplica changes the role. The lock is held.
func (e *Engine) becomeReplica() {
	if e.quarantined {
		return
	}
	e.role, e.newReplicaUntil = Replica, time.Since(e.stats.Started)+newReplicaPeriod
}

// isNewReplica reports whether the node became a replica within newReplicaPeriod. It reads no clock afterwards.
func (e *Engine) isNewReplica() bool {
	if e.newReplicaUntil != 0 && time.Since(e.stats.Started) >= e.newReplicaUntil {
		e.newReplicaUntil = 0
	}
	return e.newReplicaUntil != 0
}

// FreshByDefault is replica-fresh-reads. The lock is held.
func (e *Engine) FreshByDefault() *bool { return &e.freshByDefault }

// LoadedUpTo says when the last entry was written that adopted data has. The lock is held.
func (e *Engine) LoadedUpTo(written time.Time) { e.logTime = max(0, written.UnixMilli()) }

// readsFresh tells whether the client's reads have to pass the gate: a primary's are fresh by its lease.
func (s *Session) readsFresh() bool {
	return s.e.term == nil && (s.fresh == freshOn || s.fresh == freshAsNode && (s.e.freshByDefault || s.mayExpectPrimary()))
}

// mayExpectPrimary reports whether a client of a replica may believe that it is connected to the primary.
func (s *Session) mayExpectPrimary() bool {
	return !s.readonly && (s.peer.Cluster || s.affinity == SentinelReplica && s.e.isNewReplica())
}

// Ticket is what a client waits for whose command was Behind. Its own goroutine asks, without the lock.
func (s *Session) Ticket() *fresh.Ticket { return s.ticket }

// Heard says that the client has sent more, which its ticket is too old for. Its own goroutine
// does, without the lock.
func (s *Session) Heard() { s.ticket = nil }

// admitFresh follows checkCommand, which has said refusal, for a client that readsFresh. behind: it has been given a
// ticket to wait for.
func (e *Engine) admitFresh(s *Session, cmd *command.Command, refusal error) (behind bool, _ error) {
	// That a function writes is data, too, and may be so no longer.
	if refusal != nil && (refusal != ErrReadOnly || cmd.Flags&command.RunFunction == 0) || !s.readsNow(cmd) {
		return false, refusal
	}
	switch t := s.ticket; {
	case t == nil:
	case t.Covers(e.applied.Seq):
		return false, refusal
	case t.Err() != nil:
		return false, command.Error("MASTERDOWN No fresh read: " + t.Err().Error() + ". Try again, ask the primary, or accept stale data with CLIENT FRESH OFF.")
	}
	s.ticket = e.Fresh.Take()
	return true, nil
}

// readsNow tells whether a command of the client is going to look at a replica's data.
func (s *Session) readsNow(cmd *command.Command) bool {
	if s.tx == nil {
		return s.readsReplica() && readsData(cmd) && !s.fansOut(cmd)
	}
	return cmd.Flags&command.RunQueue != 0 && !s.tx.spoiled && (len(s.watching) > 0 || s.tx.reads())
}

func (tx *transaction) reads() bool {
	for _, q := range tx.commands {
		if readsData(q.cmd) {
			return true
		}
	}
	return false
}

// readsData tells whether what a command does depends on keys or function libraries. Those by which
// operators look at a node, or save its data, do not count: they are needed most while etcd is away.
func readsData(cmd *command.Command) bool {
	if cmd.Flags&(command.ReadOnly|command.RunScript) != 0 {
		return cmd.Keyspace || len(cmd.KeySpecs) > 0
	}
	return cmd.Flags&command.ShowsData != 0
}

// expiryLag is command.Ctx.ExpiryLag for the client. Fresh reads go by the time of the last entry, so
// that all replicas agree, and none hides by its own clock a key that the primary still has.
func (s *Session) expiryLag(now int64) int64 {
	if !s.readsFresh() {
		return 0
	}
	return now - s.e.logTime + expirySlack
}

func clientFresh(x *command.Ctx) {
	s := SessionOf(x)
	switch {
	case command.EqualFold(x.Args[2], "ON"):
		s.fresh, s.readonly = freshOn, true
	case command.EqualFold(x.Args[2], "OFF"):
		s.fresh = freshOff
	default:
		x.SyntaxError()
		return
	}
	x.Out.OK()
}
