package server

import (
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/node/flow"
	"github.com/redoubtdb/redoubt/relay/mux"
)

// What a connection is charged in the clients' budget (package flow).

// What connections take beside the bytes that clients send and are sent.
const (
	// connMemory is an idle connection's structures.
	connMemory = 1<<10 + 128
	// goroutineMemory is the stack of one that no loop serves.
	goroutineMemory = 4 << 10
	// heldMemory is a held reply beside its bytes.
	heldMemory = 64
)

// waitingBuffer is the largest empty reply buffer that a connection keeps during a long wait.
const waitingBuffer = 4 << 10

// usualGreeting is more than a TLS handshake or a sidecar's hello usually takes.
const usualGreeting = 16 << 10

// account implements outputOwner.
func (c *conn) account() *flow.Account { return &c.mem }

// weigh brings the connection's account up to date, but for what its output
// holds. Only the connection's goroutine calls it.
func (c *conn) weigh() {
	input := connMemory + c.session.Memory()
	if c.rd != nil {
		input += int64(c.rd.Memory()) + max(c.reserved-int64(c.rd.Size()), 0)
	}
	var making int64
	if c.batch != nil {
		// The batch comes from a pool, so its buffer may have grown for another client, and has passed no gate.
		if c.hasSpareBuffer() && !c.srv.memory.Loose(int64(cap(c.w.B))) {
			c.w.B = nil
		}
		var requests int64
		requests, making = c.batch.memory()
		input += requests
	}
	if c.loop == nil {
		input += goroutineMemory
	}
	if t := c.tls(); t != nil {
		input += int64(t.Memory())
	} else if c.stream() != nil {
		input += mux.StreamMemory
	}
	if l := c.link(); l != nil {
		input += l.resumable.Memory()
	}
	c.mem.Weigh(input, making)
}

// trim gives back what the last batch has needed, so that it does not keep others waiting while the client is idle.
func (c *conn) trim() {
	budget := c.srv.memory
	c.stopWaitingForInput()
	// A client that streams small commands may never leave the buffer empty.
	finished := int64(c.rd.Buffered()) <= budget.Allowance()/2 && c.reserved == 0 && !c.session.InTransaction()
	c.rd.SetFrugal(budget.Tight() && budget.Allowance() < longCommand && (finished || !c.mem.Overdrawn()))
	c.rd.Trim()
	c.bufferSize.Store(int64(c.rd.Size()))
	c.weigh()
	if finished {
		c.mem.Finished(c.session.Memory())
	}
}

// dropSpareBuffer is called before a long wait. The batch comes from a pool, so its buffer may have grown
// for another client's large reply, and would count against this client for as long as it waits.
// A fresh read keeps its buffer: it usually waits for one etcd round trip, and would allocate one for every reply.
func (c *conn) dropSpareBuffer() {
	if c.hasSpareBuffer() {
		c.w.B = nil
		c.weigh()
	}
}

func (b *batch) hasSpareBuffer() bool { return len(b.w.B) == 0 && cap(b.w.B) > waitingBuffer }

// adopt takes over what the engine has charged for a reply, which is now in the batch.
func (c *conn) adopt(charged engine.Charge) {
	c.mem.Adopt(charged.Bytes)
	c.weigh()
	if charged.Owed {
		c.mem.MakesWrite(true)
		c.srv.memory.AddOwed(-charged.Bytes)
	}
}

// checkState evicts a client whose watched keys, subscriptions or names alone exceed the budget. No wait would free them.
func (c *conn) checkState() error {
	if c.mem.Input() <= leastClientMemory || c.session.InTransaction() || !c.session.Evictable() {
		return nil
	}
	if limit := c.srv.cfg.ClientMemory(); limit > 0 && c.session.Memory() > limit {
		c.srv.evictor.evict(c)
		return errEvicted
	}
	return nil
}

// chargeGreeting adds more bytes to the held ones of a handshake or hello, and returns the sum. These never wait,
// because logins and links must get through. So while they take half of the budget, an unusually large one is closed.
func (c *conn) chargeGreeting(held, more int64) int64 {
	held += more
	all := c.srv.greetings.Add(more)
	c.mem.Weigh(c.mem.Input()+more, c.mem.Making())
	if limit := c.srv.cfg.ClientMemory(); limit > 0 && all > limit/2 && held > usualGreeting {
		c.srv.evictor.evict(c)
	}
	return held
}

// endGreeting releases what chargeGreeting has returned.
func (c *conn) endGreeting(held int64) {
	if held > 0 {
		c.srv.greetings.Add(-held)
		c.mem.Weigh(c.mem.Input()-held, c.mem.Making())
	}
}
