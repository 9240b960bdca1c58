package engine

import (
	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/internal/broken"
	"github.com/redoubtdb/redoubt/node/flow"
	"github.com/redoubtdb/redoubt/node/pubsub/broker"
)

// Which gates a command has to pass (flow.go).

// needs is what a command needs of the budgets at present.
type needs struct {
	// gates are those that a newcomer would not pass, in the order of flow.Ticket.Pass. The gates of writes are
	// first, so that a write never holds a place at which reads wait.
	gates []*flow.Gate
	// light are the budgets in whose light lane the command runs.
	light []*flow.Lanes
	// shared says that the reply may exceed the client's allowance while memory is tight.
	shared bool
	// backlog says that the client's earlier replies, which it has yet to read, may be the reason for a gate.
	backlog bool
}

func (n *needs) reset() { *n = needs{gates: n.gates[:0], light: n.light[:0]} }

func (n *needs) add(g *flow.Gate) {
	if !g.Clear() {
		n.gates = append(n.gates, g)
	}
}

func (n *needs) addLane(l *flow.Lanes, size replySize) {
	if size == probablySmall {
		n.light = append(n.light, l)
	}
	n.add(l.Gate(size == probablySmall))
}

// assess sets f.needs for a command. made is the length of the replies that the client's batch has so far.
// It runs for every command, so each budget first checks cheaply whether it has room.
func (f *Flow) assess(s *Session, cmd *command.Command, args [][]byte, made int64) {
	n := &f.needs
	n.reset()

	// The size of a reply is estimated only while memory is short.
	size := withinAllowance
	var room int64
	var tight, owes bool
	if s.memory != nil && !f.Memory.Loose(0) && !broken.Is(broken.UnawaitedMemory) {
		unread := s.memory.Unsent() + made
		tight, room, owes = f.Memory.Tight(), f.Memory.Allowance()-unread, s.memory.Owed() > 0
		n.backlog = unread > 0 || owes
		if tight || !f.Memory.Writes.Main.Clear() || !f.Memory.Writes.Light.Clear() {
			size = s.estimate(cmd, args, room)
		}
	}

	if size != withinAllowance && (s.mayChangeData(cmd, args) || owes) {
		n.addLane(&f.Memory.Writes, size)
	}
	if s.mayLog(cmd, args) {
		if r := s.resumable; r != nil && !s.e.Resumables.gate.Clear() && r.mayHold(cmd, args) {
			n.add(s.e.Resumables.gate)
		}
		if s.mayPop(cmd, args) {
			n.add(&f.Pops)
		}
		n.add(&f.Queue)
		n.add(&f.Head)
	}
	if tight && f.pushesTooMuch(s, cmd, args, room) {
		size = mayBeLarge
	}
	if tight && size != withinAllowance {
		n.shared = true
		// Others wait for the request of an overdrawn client, which only running it can free. But messages are not
		// charged to their publisher, so its overdraft would not bound them.
		if !s.memory.Overdrawn() || !f.Memory.PushesFit() {
			n.addLane(&f.Memory.Commands, size)
		}
	}
}

// mayLog reports whether a request may now add to the log.
func (s *Session) mayLog(cmd *command.Command, args [][]byte) bool {
	logs := s.flagsOf(cmd, args)&(command.Write|command.MayReplicate) != 0 || cmd.Flags&command.LoadsScript != 0
	return logs && !s.queues(cmd)
}

// mayChangeData reports whether a request may now write to a key, unlike PUBLISH.
func (s *Session) mayChangeData(cmd *command.Command, args [][]byte) bool {
	if s.queues(cmd) {
		return false
	}
	flags := s.flagsOf(cmd, args)
	runsScript := cmd.Flags&command.RunQueue != 0 && s.tx != nil && s.tx.scripts
	return flags&command.Write != 0 || mayWriteByScript(flags) || runsScript
}

// replySize is what is known of a reply before its command runs.
type replySize uint8

const (
	withinAllowance replySize = iota
	probablySmall
	mayBeLarge
)

// estimate classifies a command's reply, if room bytes are left of the client's allowance.
func (s *Session) estimate(cmd *command.Command, args [][]byte, room int64) replySize {
	switch {
	case room <= 0:
		return mayBeLarge
	case s.queues(cmd), cmd.Flags&command.SkipBudget != 0:
		return withinAllowance
	case replyFits(s, cmd, args, room):
		return withinAllowance
	case !boundIsTight(cmd, args) && !s.hasHadLargeReplies(cmd, args):
		return probablySmall
	}
	return mayBeLarge
}

// hasHadLargeReplies reports whether earlier replies suggest that this one will be large.
func (s *Session) hasHadLargeReplies(cmd *command.Command, args [][]byte) bool {
	if cmd.Flags&command.RunScript != 0 {
		return s.e.Flow.scripts.has(args[1])
	}
	return s.largeReplies != 0
}

// lightReply is the size of a reply that a client can get without losing its right to the light lanes.
const lightReply = 16 << 10

// noteReply follows a command for which assess was called last, and whose reply has so many bytes.
func (f *Flow) noteReply(s *Session, cmd *command.Command, args [][]byte, size int) {
	for _, l := range f.needs.light {
		if int64(size) > f.Memory.Allowance() {
			l.Overtake(int64(size))
		}
	}
	f.needs.light = f.needs.light[:0]

	if cmd != nil && cmd.Flags&command.RunScript != 0 && len(args) > 1 && s.tx == nil {
		f.scripts.note(args[1], size)
		return
	}
	s.noteSize(cmd, size)
}

// noteSize remembers whether the last few replies were large. That predicts only replies without a useful bound, so
// the others do not count.
func (s *Session) noteSize(cmd *command.Command, size int) {
	if (size <= lightReply && s.largeReplies == 0) || cmd == nil || boundIsAlwaysTight(cmd) {
		return
	}
	s.largeReplies = s.largeReplies.after(size)
}

// pushesTooMuch reports whether a command may send messages that need room like a large reply.
func (f *Flow) pushesTooMuch(s *Session, cmd *command.Command, args [][]byte, room int64) bool {
	return !s.queues(cmd) && s.mayPush(cmd, args) && (!f.Memory.PushesFit() || argumentsSize(args) > room)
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

// growsState reports whether a command adds to a session's state while that has to be reserved.
func (f *Flow) growsState(s *Session, cmd *command.Command) bool {
	if s.memory == nil || !f.Memory.Tight() || s.memory.Overdrawn() || s.Memory() <= f.Memory.Allowance() {
		return false
	}
	return cmd.Flags&command.GrowsSession != 0 || s.queues(cmd)
}
