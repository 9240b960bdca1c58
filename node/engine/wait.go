package engine

import (
	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/internal/resp"
	"github.com/redoubtdb/redoubt/node/replica/acks"
)

// WAIT and WAITAOF block like a command without keys (blocked.go), whose reply at the timeout is the number of
// replicas. Engine.Acks wakes the client early once there are enough, so an acknowledgement never takes the engine's lock.

// replicaWait is what a client in WAIT or WAITAOF waits for.
type replicaWait struct {
	*acks.Waiter
	executed uint64 // the reply waits for this entry's commit
	reply    func(out *resp.Writer, replicas int64)
}

// AwaitReplicas replies with the number of replicas that have applied the writes of x's client, once there are
// want of them or the time is until (see command.Wait). In a transaction or script it replies at once. The node
// must be the primary.
func AwaitReplicas(x *command.Ctx, want, until int64, reply func(out *resp.Writer, replicas int64)) {
	e := Of(x)
	e.WaitForAll()
	if !e.unit.Empty() {
		reply(x.Out, 0) // this unit's own writes are not in the log yet
		return
	}
	// A primary has applied the log up to its opening entry, which follows whatever the client wrote to other nodes.
	s, seq := SessionOf(x), e.applied.Seq
	if e.acting != nil { // in a script, s is the interpreter's session
		seq = max(seq, min(e.acting.wrote, e.term.executed))
	}
	if count := e.Acks.Poll(seq); count >= want || e.depth > 0 || s.client == nil {
		reply(x.Out, count)
		return
	}
	x.Blocker = s // the flag Blocking would put these commands into @blocking
	x.Block(command.Wait{Until: until})
	x.Blocker = nil
	s.blocked.replicas = &replicaWait{e.Acks.Await(seq, want, s.client.Wake), e.term.executed, reply}
}

// answer stops the wait of b. It returns nil if that must end with an error, or continue on the next primary.
func (w *replicaWait) answer(b *blockedClient, how ending) *Answer {
	count, enough := w.Stop()
	// A command without keys cannot be redirected, so a cluster client's timeout ends with the term.
	if how == byClient || how == byRole && !enough && !(b.s.peer.redirectedInFailover() && b.timed) {
		return nil
	}
	a := &Answer{out: &resp.Writer{Proto: b.s.proto}}
	if b.term == b.s.e.term { // otherwise the client's writes are committed, or their replies close the connection
		a.Seq = w.executed
	}
	w.reply(a.out, count)
	return a
}
