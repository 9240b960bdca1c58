package server

import (
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/internal/resp"
	"github.com/redoubtdb/redoubt/node/flow"
)

// errEvicted: the connection held memory without moving it, while maxmemory-clients was reached.
var errEvicted = errors.New("node: client evicted, maxmemory-clients is reached")

// evictor watches the progress of clients while their budget is used up, and closes those that flow.Pressure chooses.
type evictor struct {
	srv *Server

	evicted       atomic.Uint64
	droppedWrites atomic.Uint64
	lastDrop      atomic.Pointer[time.Time]
	warned        atomic.Int64 // Unix seconds of the last eviction that was logged
	armed         atomic.Bool  // a check is due or running

	mu       sync.Mutex // one check at a time
	stopped  bool
	progress map[*conn]progress // as of the last check
	// For how long each check has found a waiting command, write and request. Clients with a short timeout come and
	// go, so none of them may ever wait for long.
	commandsWaited, writesWaited, requestsWaited time.Duration
	senderEvicted, readerEvicted                 time.Time // the last stalled client of each kind
	notAgain                                     time.Time // before this, checkOverflow finds no victim
}

// progress is that of a connection's two directions.
type progress struct {
	input, replies flow.Progress
	obstructed     time.Duration // see flow.Holder
}

// arm starts the checks, unless they run. It takes no lock.
func (e *evictor) arm() {
	if !e.armed.Load() && e.armed.CompareAndSwap(false, true) {
		time.AfterFunc(flow.CheckEvery, e.check)
	}
}

// stop waits for a check that is running, and prevents further ones.
func (e *evictor) stop() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.stopped = true
}

// check evicts stalled clients that are in the way, and schedules the next check if the budget is still strained.
func (e *evictor) check() {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.stopped {
		return
	}
	budget := e.srv.memory
	conns, holders, p := e.survey()
	e.followProgress(conns, holders)
	e.followWaits(&p, conns, holders)
	e.followObstructions(conns, holders, p)
	p.SenderEvicted = time.Since(e.senderEvicted) < flow.Patience
	p.ReaderEvicted = time.Since(e.readerEvicted) < flow.Patience
	stalled := p.Victims(holders)
	for _, i := range stalled {
		if h := holders[i]; h.Input > h.Replies {
			e.senderEvicted = time.Now()
		} else {
			e.readerEvicted = time.Now()
		}
	}
	for _, i := range append(stalled, p.OverflowVictims(holders)...) {
		e.evict(conns[i])
	}
	for i, h := range holders {
		if h.Protected && h.InputStalled >= flow.Patience {
			conns[i].mem.EndOverdraft()
		}
		if h.Owed > 0 && h.RepliesStalled >= flow.Patience {
			conns[i].mem.EndRepaidOverdraft() // the share of writes bounds such replies
		}
	}
	budget.Excuse(flow.Stalled(holders))
	budget.Signal() // the limit may have been raised

	// In this order, because arm does nothing while armed is set.
	e.armed.Store(false)
	if budget.Strained() {
		e.arm()
		return
	}
	e.progress = nil
	budget.Excuse(flow.Stuck{})
}

// followWaits fills in for how long clients have waited at each gate.
func (e *evictor) followWaits(p *flow.Pressure, conns []*conn, holders []flow.Holder) {
	budget := e.srv.memory
	writers := budget.Writes.Waiting()
	for i, c := range conns {
		// A paused worker's next pop is no reason to close a paused worker.
		if holders[i].RepliesStalled > 0 && c.mem.WaitsBehindItself() {
			writers--
		}
	}

	e.commandsWaited = extendWait(e.commandsWaited, budget.Commands.Waiting())
	e.writesWaited = extendWait(e.writesWaited, max(writers, 0))
	e.requestsWaited = extendWait(e.requestsWaited, budget.Requests.Waiting())

	p.CommandWaited = max(e.commandsWaited, budget.Commands.Main.Waited(), budget.Commands.Light.Waited())
	p.WriteWaited = e.writesWaited
	p.RequestWaited = max(e.requestsWaited, budget.Requests.Waited())
}

// followObstructions fills in for how long others have waited because of each holder. That time adds up until the
// holder makes progress, so clients that give up and return later are served in the end.
func (e *evictor) followObstructions(conns []*conn, holders []flow.Holder, p flow.Pressure) {
	for _, i := range p.Obstructions(holders) {
		progress := e.progress[conns[i]]
		progress.obstructed += flow.CheckEvery
		e.progress[conns[i]] = progress
		holders[i].Obstructed = progress.obstructed
	}
}

// extendWait returns for how long a gate has had a queue, after a check that has found so many tickets in it.
func extendWait(waited time.Duration, tickets int) time.Duration {
	if tickets == 0 {
		return 0
	}
	return waited + flow.CheckEvery
}

// checkOverflow evicts at once if pushes have far exceeded the budget. The engine's lock may be held.
func (e *evictor) checkOverflow() {
	limit := e.srv.cfg.ClientMemory()
	if limit == 0 || e.srv.memory.Replies() <= flow.Overflow(limit) || !e.mu.TryLock() {
		return
	}
	defer e.mu.Unlock()
	if time.Now().Before(e.notAgain) {
		return
	}
	conns, holders, p := e.survey()
	victims := p.OverflowVictims(holders)
	for _, i := range victims {
		e.evict(conns[i])
	}
	if len(victims) == 0 { // a look at all connections is too costly for each push
		e.notAgain = time.Now().Add(flow.CheckEvery / 10)
	}
}

// survey describes the open connections, but for their progress, and the budget.
func (e *evictor) survey() (conns []*conn, holders []flow.Holder, p flow.Pressure) {
	budget := e.srv.memory
	p = flow.Pressure{
		Limit: e.srv.cfg.ClientMemory(), Allowance: budget.Allowance(), Lone: e.srv.cfg.lonePatience(),
		Total: budget.Total(), Replies: budget.Replies(),
	}
	if p.Limit == 0 {
		return nil, nil, p
	}
	e.srv.each(func(c *conn) { conns = append(conns, c) })

	open := conns[:0]
	for _, c := range conns {
		held, _ := c.out.size()
		if c.Gone() { // its memory is about to be freed
			p.Total -= c.mem.Size()
			p.Replies -= max(c.mem.Unsent(), held)
			continue
		}
		w := c.waits.Load()
		wrote := c.out.owesWrite()
		if !wrote && held > 0 {
			wrote = c.mayLoseWrite() // this takes a system call
		}
		open = append(open, c)
		holders = append(holders, flow.Holder{
			Input: c.mem.Input(), Replies: max(c.mem.Unsent(), held),
			Sending: held > 0, Unheard: w != nil && w.unheard.Load(), Overdrawn: c.mem.Overdrawn(),
			Wrote: wrote, Owed: c.mem.Owed(), Protected: !c.session.Evictable(),
		})
	}
	return open, holders, p
}

// followProgress fills in for how long the holders have stalled.
func (e *evictor) followProgress(conns []*conn, holders []flow.Holder) {
	last := e.progress
	e.progress = make(map[*conn]progress, len(conns))
	for i, c := range conns {
		h, p := &holders[i], last[c]
		h.RepliesStalled = p.replies.Check(c.out.written.Load(), c.out.unreadSize())
		if h.RepliesStalled == 0 {
			p.obstructed = 0
		}

		// Input that waits for the node is not the client's fault, unless its own unread replies are the reason.
		var awaited int64
		if c.parked.Load() || c.awaitsClient.Load() || h.RepliesStalled > 0 && !h.Unheard && c.mem.OverShare() {
			awaited = h.Input
		}
		h.InputStalled = p.input.Check(c.heard.Load(), awaited)
		if !c.parked.Load() && !c.awaitsClient.Load() {
			h.InputStalled = min(h.InputStalled, h.RepliesStalled)
		}
		e.progress[c] = p
	}
}

// evict closes a connection, and counts it.
func (e *evictor) evict(c *conn) {
	size := c.mem.Size()
	if !c.out.end(errEvicted) {
		return
	}
	e.evicted.Add(1)
	s := e.srv
	if mayWarn(&e.warned) {
		s.log.Warn("evicted a client that held memory without reading or sending, because all together have reached maxmemory-clients; further cases are logged once a minute",
			"memory", size, "maxmemory_clients", s.cfg.ClientMemory())
	}
}

// limitOf returns the limit at which a connection has ended with err; "" if none is the reason.
func limitOf(err error) string {
	switch {
	case errors.Is(err, errEvicted):
		return "maxmemory-clients"
	case errors.Is(err, errOutputLimit):
		return "client-output-buffer-limit"
	case errors.Is(err, resp.ErrQueryBufferLimit):
		return "client-query-buffer-limit"
	case errors.Is(err, errMovedLate):
		return "failover"
	}
	return ""
}

// noteDroppedWrite counts a connection that ends at a limit without the reply to a write, which may have been the
// only copy of a job.
func (s *Server) noteDroppedWrite(c *conn, limit string) {
	now := time.Now()
	s.evictor.lastDrop.Store(&now) // first, so that a counted drop has a time
	s.evictor.droppedWrites.Add(1)
	if mayWarn(&s.warnedDrop) {
		user, name := c.session.Names()
		s.log.Warn("closed a client before it had read the reply to a committed write; further cases are logged once a minute",
			"limit", limit, "addr", c.session.Peer().Addr, "user", user, "name", name)
	}
}
