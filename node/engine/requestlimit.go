package engine

import (
	"fmt"

	"github.com/redoubtdb/redoubt/data/command"
)

// Oversized is the command that stands in for a request which was discarded because of RequestBounds.Largest.
// It is refused like any other, so it keeps its place in a pipeline and spoils a transaction.
const Oversized = "oversized-request"

// RequestBounds are the limits that maxmemory-clients puts on one client's input, in bytes. 0 means no limit.
type RequestBounds struct {
	Largest int64 // a request, or the arguments of a transaction
	Memory  int64 // a transaction's queue, which takes more than its arguments
}

func (l *Limits) requests() RequestBounds {
	if l.Requests == nil {
		return RequestBounds{}
	}
	return l.Requests()
}

// longestArgument is what both proto-max-bulk-len and maxmemory-clients allow, with room for a request's other arguments.
func (l *Limits) longestArgument() int64 {
	largest := l.requests().Largest
	if largest == 0 {
		return l.Bulk.Load()
	}
	others := min(largest/8, 64<<10)
	return min(l.Bulk.Load(), largest-others)
}

// requestBounds exempts a client that has sent CLIENT NO-EVICT ON, as Redis does.
func (s *Session) requestBounds() RequestBounds {
	if !s.Evictable() {
		return RequestBounds{}
	}
	return s.e.Limits.requests()
}

// refusal is the reply to Oversized.
func (b RequestBounds) refusal() error {
	return command.Error(fmt.Sprintf("ERR the request exceeds the %d bytes that maxmemory-clients allows", b.Largest))
}

// checkTransaction returns why a transaction with so many bytes of arguments and of memory can never run, or nil.
func (b RequestBounds) checkTransaction(size, memory int64) error {
	switch {
	case b.Largest > 0 && size > b.Largest:
		return fmt.Errorf("its arguments exceed the %d bytes that maxmemory-clients allows", b.Largest)
	case b.Memory > 0 && memory > b.Memory:
		return fmt.Errorf("its queue exceeds the %d bytes that maxmemory-clients allows", b.Memory)
	}
	return nil
}

const errOverrun command.Error = "ERR the pipeline exceeds maxmemory-clients; read its replies before sending more"

// SetOverrun says whether the client's unread replies and unexecuted requests have both reached their limits. It then
// cannot finish sending, and would never read. So its commands are refused instead of waiting. The client's goroutine
// calls it without the lock.
func (s *Session) SetOverrun(yes bool) { s.overrun = yes }

// refusedInOverrun reports whether a command gets errOverrun. Those that change the session, such as MULTI and SELECT,
// must run: the client may start to read, and its later commands would then run in the wrong state.
func refusedInOverrun(cmd *command.Command) bool {
	const usesData = command.Write | command.ReadOnly | command.MayReplicate | command.RunScript | command.RunQueue
	return cmd.Flags&usesData != 0
}
