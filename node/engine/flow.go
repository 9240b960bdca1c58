package engine

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/internal/resp"
	"github.com/redoubtdb/redoubt/node/flow"
)

// Periods at which the gates of the log are checked. They can open without a commit: the sealer frees room, the
// throttle's schedule advances, or an outage begins.
const (
	queuePoll = 250 * time.Millisecond
	headPoll  = 5 * time.Millisecond
)

// Flow decides whether a command has to wait for a budget before it runs (package flow). A command that waits has had
// no effect, so it is admitted again from the start, on this node or on the next primary.
//
// A command is Postponed, and its client has a ticket at the gate (flowneeds.go says which). A blocking pop blocks
// instead, and its key has the ticket (flowkeys.go).
//
// The engine's lock guards it, except for the exported fields.
type Flow struct {
	// Memory is the clients' memory; nil: they have no limit.
	Memory *flow.Budget
	// Pops is closed while commits are stalled, see onlycopy.go.
	Pops flow.Gate
	// Queue is closed while too many writes wait for their commit.
	Queue flow.Gate
	// Head is closed while writes are throttled.
	Head flow.Gate
	// Waits counts how often a command or a key has begun to wait.
	Waits atomic.Uint64

	storedReplies func() *flow.Gate

	needs   needs        // of the command that was assessed last
	turn    []*flow.Gate // that the client of the current batch has waited for and passed
	keys    gatedKeys
	scripts largeScripts
}

func newFlow(e *Engine) Flow {
	inTerm := func(state func(*term, flow.Claim) flow.State) func(flow.Claim) flow.State {
		return func(c flow.Claim) flow.State {
			t := e.shown.term.Load()
			if t == nil {
				return flow.WideOpen // the command meets the node's next role
			}
			return state(t, c)
		}
	}
	pops := func(t *term, _ flow.Claim) flow.State {
		if t.Stalled() {
			return flow.Closed
		}
		return flow.WideOpen
	}
	return Flow{
		Pops:          flow.Gate{State: inTerm(pops), Poll: queuePoll},
		Queue:         flow.Gate{State: inTerm(func(t *term, _ flow.Claim) flow.State { return t.QueueState() }), Poll: queuePoll},
		Head:          flow.Gate{State: inTerm(func(t *term, c flow.Claim) flow.State { return t.HeadState(c.Since) }), Poll: headPoll},
		storedReplies: func() *flow.Gate { return e.Resumables.gate },
		keys:          newGatedKeys(e),
	}
}

// Committed must follow each commit. The lock is not needed.
func (f *Flow) Committed() {
	f.Pops.Signal()
	f.Queue.Signal()
}

// admit reports whether a command may run. If not, its client is postponed. If it sets command.Ctx.Deferred,
// gatedKeys.endDeferredPop must follow the command.
func (f *Flow) admit(s *Session, out *resp.Writer, cmd *command.Command, args [][]byte) bool {
	if s.client == nil || s.overrun {
		return true
	}
	f.assess(s, cmd, args, int64(out.Len()))
	grows, yields := f.growsState(s, cmd), f.needs.shared && f.needs.backlog && s.memory.OverShare()
	gates := f.beyondTurn(f.needs.gates)

	switch {
	case yields && len(f.turn) == 0:
		// Its own unread replies are in the way, which must not delay the other clients of a key.
		gates = slices.Insert(gates, 0, &f.Memory.Pipelines)
	case len(gates) > 0 && !s.place.Waits() && !s.queues(cmd) && canBeDeferred(cmd):
		s.e.ctx.Deferred = true
		gates = nil
	}
	return f.pass(s, gates, grows)
}

// admitRefusal reports whether a write that the log has just refused gets that reply now. If not, its client is
// postponed: the log may have room when it is the client's turn.
func (f *Flow) admitRefusal(s *Session) bool {
	if s.client == nil || s.overrun {
		return true
	}
	f.needs.reset()
	f.needs.add(&f.Queue)
	f.needs.add(&f.Head)
	return f.pass(s, f.beyondTurn(f.needs.gates), false)
}

// beyondTurn removes the gates at which the batch has its turn, as long as they stay open. Otherwise each command
// of a pipeline would queue again.
func (f *Flow) beyondTurn(gates []*flow.Gate) []*flow.Gate {
	if len(f.turn) == 0 {
		return gates
	}
	return slices.DeleteFunc(gates, func(g *flow.Gate) bool {
		return slices.Contains(f.turn, g) && g.State(flow.Claim{}) != flow.Closed
	})
}

// pass takes a client's ticket through the gates, and through that of requests if its state grows. It reports whether
// it has come through all. If not, the client is postponed.
func (f *Flow) pass(s *Session, gates []*flow.Gate, grows bool) bool {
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
	passed := len(gates) == 0 || s.place.Pass(gates...)
	if passed && grows {
		passed = s.memory.Reserve(s.place, 0)
	}
	if passed {
		f.turn = append(f.turn, gates...)
		s.LeaveGate()
		return true
	}

	if !waited {
		f.Waits.Add(1)
	}
	if f.needs.backlog {
		s.memory.WakeWhenDrained(s.place)
	}
	s.e.pause.add(s)
	return false
}

// endBatch ends the turn of the batch's client.
func (f *Flow) endBatch() { f.turn = f.turn[:0] }

// AwaitLog is for a writer that is no client. It returns when the log has room, or with an error when ctx ends. The
// lock is not held.
func (f *Flow) AwaitLog(ctx context.Context) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	return flow.Await(ctx, &f.Queue, &f.Head)
}

// awaitMemory is for a command that makes its reply in the background. The lock is not held.
func (f *Flow) awaitMemory(ctx context.Context) error {
	if f.Memory == nil || !f.Memory.Tight() {
		return nil
	}
	return flow.Await(ctx, &f.Memory.Commands.Main)
}

// Charge is memory of a reply that no connection has in its account yet.
type Charge struct {
	Bytes int64
	Owed  bool // the reply is to a write, and counts toward their share
}

// charge adds a reply to the clients' memory. The lock is not needed.
func (f *Flow) charge(bytes int, wrote bool) Charge {
	if f.Memory == nil {
		return Charge{}
	}
	c := Charge{Bytes: int64(bytes), Owed: wrote && bytes > flow.SmallReplies}
	f.Memory.AddReplies(c.Bytes)
	if c.Owed {
		f.Memory.AddOwed(c.Bytes)
	}
	return c
}

// Release undoes a Charge. The lock is not needed.
func (f *Flow) Release(c Charge) {
	if c.Owed {
		f.Memory.AddOwed(-c.Bytes)
	}
	if c.Bytes > 0 {
		f.Memory.AddReplies(-c.Bytes)
	}
}

// Delays returns how long clients wait for each budget. The lock is not needed.
func (f *Flow) Delays() []flow.Delay {
	var memory, writes []*flow.Gate
	if m := f.Memory; m != nil {
		// Not Pipelines, where a client waits for itself.
		memory = []*flow.Gate{&m.Commands.Main, &m.Commands.Light, &m.Requests}
		writes = []*flow.Gate{&m.Writes.Main, &m.Writes.Light}
	}
	return []flow.Delay{
		flow.DelayAt(flow.ClientMemory, memory...),
		flow.DelayAt(flow.WriteReplies, writes...),
		flow.DelayAt(flow.StoredReplies, f.storedReplies()),
		flow.DelayAt(flow.Commits, &f.Pops, &f.Queue),
		flow.DelayAt(flow.LogHead, &f.Head),
	}
}

// WaitIn makes the client wait for its account's budget; nil exempts it. Its own goroutine calls it before any command.
func (s *Session) WaitIn(a *flow.Account) { s.memory = a }

// AtGate reports whether the client has a place at a gate. Its own goroutine calls it without the lock, like
// WaitsForLog, StepAside and LeaveGate.
func (s *Session) AtGate() bool { return s.place.Waits() }

// WaitsForLog reports whether the client waits at a gate that opens whatever the client itself does.
func (s *Session) WaitsForLog() bool {
	f := &s.e.Flow
	return s.place.WaitsAt(&f.Pops) || s.place.WaitsAt(&f.Queue) || s.place.WaitsAt(&f.Head)
}

// StepAside lets others pass the gate while the client waits for something else. It keeps its age.
func (s *Session) StepAside() { s.place.StepAside() }

// LeaveGate gives up the client's place.
func (s *Session) LeaveGate() {
	if s.place != nil {
		s.place.StepAside()
		s.place = nil
	}
}
