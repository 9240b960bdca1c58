package engine

import (
	"github.com/redoubtdb/redoubt/data/acl"
	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/internal/mem/large"
	"github.com/redoubtdb/redoubt/wal"
)

// Prepare does beforehand what would hold up others in a request whose large arguments are shared, see
// command.Preparer. s is the client, or nil for an effect of the log. The lock is not held.
func (e *Engine) Prepare(s *Session, args [][]byte) {
	carrier := command.FirstLarge(args)
	if carrier == nil {
		return
	}
	cmd, err := e.table.Lookup(args)
	if err != nil || cmd.Prepare == nil {
		return
	}
	e.lock.Lock()
	cfg := *e.ks.Config()
	// A dump may unpack to many times its size: that is not done for who will be refused.
	worth := s == nil || e.role == Primary && !s.mustAuthenticate() && s.may(cmd, args) && !e.evicting.exhausted
	e.lock.Unlock()
	if worth {
		large.Attach(carrier, cmd.Prepare(args, cfg))
	}
}

// prepareUnits is Prepare for all effects of an entry.
func (e *Engine) prepareUnits(units [][]wal.Effect) {
	for _, effects := range units {
		for i := range effects {
			e.Prepare(nil, effects[i].Args)
		}
	}
}

// may is check that notes no denial, and needs no lock.
func (s *Session) may(cmd *command.Command, args [][]byte) bool {
	u := s.user()
	if u.Unrestricted() {
		return true
	}
	var r acl.Request
	r.Set(cmd, args)
	return u.Check(&r).Reason == acl.Allowed
}

// preparedToQueue takes what was prepared for a request of size bytes that MULTI queues. It is dropped if
// it is much larger than that, by which the queue is bounded.
func preparedToQueue(args [][]byte, size int) command.Prepared {
	if p, ok := large.Detach(command.FirstLarge(args)).(command.Prepared); ok && p.MemoryUsed() <= 2*int64(size) {
		return p
	}
	return nil
}

// callQueued runs a command of a transaction.
func (e *Engine) callQueued(x *command.Ctx, q queued) {
	if q.prepared != nil {
		carrier := command.FirstLarge(q.args)
		large.Share(carrier)
		defer large.Unshare(carrier)
		large.Attach(carrier, q.prepared)
	}
	e.callShared(SessionOf(x), x.Out, q.cmd, q.args)
}
