package engine

import (
	"context"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/internal/base/broken"
	"github.com/redoubtdb/redoubt/node/command"
	"github.com/redoubtdb/redoubt/node/internal/flow"
	"github.com/redoubtdb/redoubt/node/internal/pubsub/broker"
	"github.com/redoubtdb/redoubt/node/resp"
)

// Flow decides whether a command has to wait for a budget before it runs (package flow). A command that waits has had
// no effect, so it is admitted again from the start, on this node or on the next primary.
//
// A command is Postponed, and its client has a ticket at the gate. A blocking pop blocks instead, so that its timeout
// runs. Blocked clients keep their places in their key's queue, and the key has one ticket for all of them.
//
// The engine's lock guards it, except for the exported fields.
type Flow struct {
	// Memory is the clients' memory; nil: they have no limit.
	Memory *flow.Budget
	// Pops is closed while commits are stalled, see onlycopy.go.
	Pops flow.Gate
	// Waits counts how often a command or a key has begun to wait.
	Waits atomic.Uint64

	lock     sync.Locker // the engine's, between scripts
	serveKey func(watchKey)

	keys   map[watchKey]*flow.Ticket
	passed []watchKey // whose tickets have passed a gate since the last sweep
	turn   *Session   // has passed the gate of Memory, which lasts until the end of its batch
	gates  []*flow.Gate
}

func newFlow(e *Engine) Flow {
	advancing := func(int64) bool {
		t := e.shown.term.Load()
		return t == nil || !t.Stalled()
	}
	return Flow{Pops: flow.Gate{Open: advancing}, lock: e, keys: map[watchKey]*flow.Ticket{}, serveKey: func(k watchKey) {
		e.wake(k.db, []byte(k.key))
		e.serveNow(time.Now())
	}}
}

// gatesFor returns the gates at which a command may have to wait, in order. made is the length of the replies that
// the client's batch has so far. It runs for every command, so each budget first checks cheaply whether it has room.
// The result is valid until the next call.
func (f *Flow) gatesFor(s *Session, cmd *command.Command, args [][]byte, made int64) []*flow.Gate {
	f.gates = f.gates[:0]
	// Not Clear: if new pops lined up behind the woken ones, busy workers would keep the queue alive after the stall.
	if s.mayPop(cmd, args) && !f.Pops.Open(0) {
		f.gates = append(f.gates, &f.Pops)
	}
	if s.memory != nil && f.Memory.Tight() && f.turn != s && !broken.Is(broken.UnawaitedMemory) {
		if g := f.memoryGate(s, cmd, args, s.memory.Room()-made); g != nil {
			f.gates = append(f.gates, g)
		}
	}
	if r := s.resumable; r != nil && !s.e.Resumables.gate.Clear() && r.mayHold(cmd, args) {
		f.gates = append(f.gates, s.e.Resumables.gate)
	}
	return f.gates
}

// memoryGate returns where a command waits for the memory of its reply; nil if room bytes are surely enough.
func (f *Flow) memoryGate(s *Session, cmd *command.Command, args [][]byte, room int64) *flow.Gate {
	kinds := s.e.replyKinds
	switch {
	case room <= 0:
	case s.queues(cmd), neverWaits(cmd):
		return nil
	case s.mayPush(cmd, args) && (!f.Memory.PushesFit() || argumentsSize(args) > room):
	case kinds.within(s, cmd, args, room):
		return nil
	case s.largeReplies == 0 && !kinds.tight(cmd, args):
		return &f.Memory.Light
	}
	return &f.Memory.Commands
}

// lightReply is the size of a reply that a client can get without losing its right to Memory.Light.
const lightReply = 16 << 10

// noteReply remembers whether the last few replies were large.
func (s *Session) noteReply(size int) {
	s.largeReplies <<= 1
	if size > lightReply {
		s.largeReplies |= 1
	}
}

// neverWaits reports whether a command sets up a connection, or lets an operator see and end a shortage. Its reply
// has no bound that we could compute, but is a few kilobytes at most.
func neverWaits(cmd *command.Command) bool {
	name := cmd.FullName()
	switch name {
	case "info", "role", "time", "lastsave", "wait", "waitaof", "config|set",
		"cluster|slots", "cluster|shards", "cluster|info", "script|load", "script|exists":
		return true
	case "client|list", "ping":
		return false
	}
	return cmd.Flags&(command.NoAuth|command.Listening) != 0 || strings.HasPrefix(name, "client|")
}

// mayPush reports whether a command can send messages to other clients.
func (s *Session) mayPush(cmd *command.Command, args [][]byte) bool {
	if cmd.Flags&command.RunQueue != 0 && s.tx != nil && s.tx.publishes {
		return true
	}
	return broker.Publishes(cmd) || s.e.Notifier.Enabled() && s.flagsOf(cmd, args)&command.Write != 0
}

func argumentsSize(args [][]byte) (size int64) {
	for _, a := range args {
		size += int64(len(a))
	}
	return size
}

// admit reports whether a command may run. If not, its client is postponed. If it sets command.Ctx.Deferred,
// endDeferredPop must follow the command.
func (f *Flow) admit(s *Session, out *resp.Writer, cmd *command.Command, args [][]byte) bool {
	if s.client == nil || s.overrun {
		return true
	}
	gates, grows := f.gatesFor(s, cmd, args, int64(out.Len())), f.growsState(s, cmd)
	if len(gates) == 0 && !grows {
		s.LeaveGate()
		return true
	}

	waited := s.place.Waits()
	if s.place == nil {
		s.place = &flow.Ticket{Wake: s.client.Wake}
	}
	// First, because the ticket can be woken as soon as it is in a queue.
	s.client.Sleep(time.Time{})
	if f.pass(s, cmd, gates, grows) {
		s.LeaveGate()
		return true
	}
	if !waited {
		f.Waits.Add(1)
	}
	s.e.pause.add(s)
	return false
}

// pass takes a client's ticket through the gates, and reports whether it has come through all.
func (f *Flow) pass(s *Session, cmd *command.Command, gates []*flow.Gate, grows bool) bool {
	turn := false
	for _, g := range gates {
		forMemory := s.memory != nil && (g == &f.Memory.Commands || g == &f.Memory.Light)
		switch {
		case forMemory && !s.memory.PassShare(s.place):
			return false
		case forMemory && s.memory.Overdrawn() && f.Memory.PushesFit():
			// Others wait for its request, which only running it can free. But messages are not charged to
			// their publisher, so its overdraft would not bound them.
		case !g.Clear() && !s.queues(cmd) && canBeDeferred(cmd):
			s.e.ctx.Deferred = true
			return true
		case !g.Pass(s.place):
			return false
		default:
			turn = turn || forMemory
		}
	}
	if grows && !s.memory.Reserve(s.place, 0) {
		return false
	}
	if turn {
		f.turn = s
	}
	return true
}

// growsState reports whether a command adds to a session's state while that has to be reserved.
func (f *Flow) growsState(s *Session, cmd *command.Command) bool {
	if s.memory == nil || !f.Memory.Tight() || s.memory.Overdrawn() || s.Memory() <= f.Memory.Allowance() {
		return false
	}
	switch cmd.Name {
	case "watch", "subscribe", "psubscribe", "ssubscribe":
		return true
	}
	return s.queues(cmd)
}

// canBeDeferred reports whether a command minds command.Ctx.Deferred.
func canBeDeferred(cmd *command.Command) bool {
	return cmd.Flags&command.Blocking != 0 && cmd.Categories&(command.CatList|command.CatSortedSet) != 0
}

// endDeferredPop has the keys of a deferred pop served in their turn, without another push.
func (f *Flow) endDeferredPop(s *Session) {
	s.e.ctx.Deferred = false
	b := s.blocked
	if b == nil { // it got an error
		return
	}
	gates := f.gatesFor(s, b.cmd, b.wait.Args, 0)
	for _, k := range b.keys {
		if f.keys[k].Waits() || !b.wakes(s.e.contentOf(k)) {
			continue
		}
		t := f.keyTicket(k)
		if len(gates) == 0 { // the budget has room again
			t.Wake()
		} else {
			gates[len(gates)-1].Join(t)
		}
	}
}

// mayDefer reports whether admitBlocked may refuse b.
func (f *Flow) mayDefer(b *blockedClient) bool {
	return len(f.gatesFor(b.s, b.cmd, b.wait.Args, 0)) > 0
}

// admitBlocked reports whether a client that a key has woken may be served now. If not, the key waits at a gate.
func (f *Flow) admitBlocked(k watchKey, b *blockedClient) bool {
	for _, g := range f.gatesFor(b.s, b.cmd, b.wait.Args, 0) {
		if f.keys[k] == nil && g.Clear() {
			continue
		}
		t := f.keyTicket(k)
		// Otherwise a busy key would stay ahead of all other clients.
		t.NotBefore(b.age)
		if !g.Pass(t) {
			return false
		}
		f.passed = append(f.passed, k)
	}
	return true
}

// sweep ends the tickets of keys whose clients have all been served.
func (f *Flow) sweep() {
	for _, k := range f.passed {
		if !f.keys[k].Waits() {
			delete(f.keys, k)
		}
	}
	f.passed = nil
}

// keyTicket returns the ticket that serves the clients of a key when it is woken.
func (f *Flow) keyTicket(k watchKey) *flow.Ticket {
	if t := f.keys[k]; t != nil {
		return t
	}
	t := &flow.Ticket{}
	t.Wake = func() { time.AfterFunc(0, func() { f.retryKey(k, t) }) }
	f.keys[k] = t
	f.Waits.Add(1)
	return t
}

// retryKey serves the clients of a key, and ends its ticket unless some still have to wait.
func (f *Flow) retryKey(k watchKey, t *flow.Ticket) {
	f.lock.Lock()
	defer f.lock.Unlock()
	if f.keys[k] != t {
		return
	}
	t.StepAside()
	f.serveKey(k)
	f.passed = append(f.passed, k)
	f.sweep()
}

// awaitMemory is for a command that makes its reply in the background. The lock is not held.
func (f *Flow) awaitMemory(ctx context.Context) error {
	if f.Memory == nil || !f.Memory.Tight() {
		return nil
	}
	return f.Memory.Commands.Await(ctx)
}

// charge adds replies that no connection has yet to the clients' memory, and returns n. The lock is not needed.
func (f *Flow) charge(n int64) int64 {
	if f.Memory != nil {
		f.Memory.AddReplies(n)
	}
	return n
}

// WaitIn makes the client wait for its account's budget; nil exempts it. Its own goroutine calls it before any command.
func (s *Session) WaitIn(a *flow.Account) { s.memory = a }

// AtGate reports whether the client has a place at a gate. Its own goroutine calls it without the lock, like
// StepAside and LeaveGate.
func (s *Session) AtGate() bool { return s.place.Waits() }

// StepAside lets others pass the gate while the client waits for something else. It keeps its age.
func (s *Session) StepAside() { s.place.StepAside() }

// LeaveGate gives up the client's place.
func (s *Session) LeaveGate() {
	if s.place != nil {
		s.place.StepAside()
		s.place = nil
	}
}
