package server

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/node/internal/forward/mux"
)

// What connections take beside the bytes that clients send and are sent.
const (
	// connMemory is an idle connection's structures.
	connMemory = 1 << 10
	// goroutineMemory is the stack of one that no loop serves.
	goroutineMemory = 4 << 10
	// heldMemory is a held reply beside its bytes.
	heldMemory = 64
)

// evictMore is the part of maxmemory-clients by which an eviction goes below it,
// so that it pays to have looked at every connection.
const evictMore = 16

// patient is what a connection may hold without ever waiting for others to go:
// clients that ask for little at a time are not to suffer from the rest.
const patient = maxBatchReply

// waitingBuffer is the largest empty reply buffer that a connection keeps during a long wait.
const waitingBuffer = 4 << 10

// evictPause is for how long nothing is looked for after nothing was found to
// evict.
const evictPause = 100 * time.Millisecond

// errEvicted: the connection was among those that held most when all together
// passed maxmemory-clients.
var errEvicted = errors.New("node: client evicted, maxmemory-clients is reached")

// clientMemory is what all connections take together.
type clientMemory struct {
	total   atomic.Int64
	live    atomic.Int64 // the part of it that is held by connections that go on
	evicted atomic.Uint64

	mu       sync.Mutex    // one eviction at a time
	warned   time.Time     // when an eviction was last logged
	notAgain time.Time     // before this there is nothing to evict
	gone     chan struct{} // closed when a connection has gone; nil: nobody waits
}

// doomed is the part of total that is held by connections about to go.
func (m *clientMemory) doomed() int64 { return m.total.Load() - m.live.Load() }

// waitGone blocks while connections about to go hold more than limit. They wait for
// nothing but their turn at the engine's lock, to find out that they are closed.
func (m *clientMemory) waitGone(ctx context.Context, limit int64) error {
	for m.doomed() > limit {
		m.mu.Lock()
		if m.gone == nil {
			m.gone = make(chan struct{})
		}
		gone := m.gone
		m.mu.Unlock()
		// Looked at again: who has gone before may have been the last.
		if m.doomed() <= limit {
			break
		}
		select {
		case <-gone:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// footprint is what one connection takes: buffers, the commands that MULTI has
// queued, watched keys, names, and replies that have not left.
type footprint struct {
	all   *clientMemory
	state atomic.Int64 // twice the bytes, and doomedBit
}

// doomedBit says that a connection is about to go: whatever it still takes, nobody else need go for it.
const doomedBit = 1

// add notes that the connection takes so much more, or less.
func (f *footprint) add(n int64) {
	state := f.state.Add(n << 1)
	f.all.total.Add(n)
	if state&doomedBit == 0 {
		f.all.live.Add(n)
	}
}

// size is what the connection takes, and whether that can be had by evicting it.
func (f *footprint) size() (bytes int64, evictable bool) {
	state := f.state.Load()
	return state >> 1, state&doomedBit == 0
}

// doom gives the connection's memory up for lost, and returns how much it is.
func (f *footprint) doom() int64 {
	state := f.state.Or(doomedBit)
	if state&doomedBit != 0 {
		return 0
	}
	f.all.live.Add(-(state >> 1))
	return state >> 1
}

// end takes a connection that is gone out of the sums.
func (f *footprint) end() {
	f.doom()
	f.all.total.Add(-(f.state.Swap(doomedBit) >> 1))
	f.all.mu.Lock()
	defer f.all.mu.Unlock()
	if f.all.gone != nil {
		close(f.all.gone)
		f.all.gone = nil
	}
}

// holds implements outputOwner.
func (c *conn) holds(bytes int64) { c.mem.add(bytes) }

// makeWay is called by a connection before it holds more: it evicts whoever has
// to go, and waits until those that have to are really gone.
func (c *conn) makeWay() error {
	c.weigh()
	own := c.weighed
	if c.batch != nil {
		own -= int64(cap(c.w.B)) // room that replies of others have left
	}
	c.srv.evict(own > patient)
	if limit := c.srv.cfg.ClientMemory(); limit > 0 && own > patient {
		c.alone()
		return c.out.during(func(ctx context.Context) error { return c.srv.memory.waitGone(ctx, limit) })
	}
	return nil
}

// dropSpareBuffer is called before a long wait. The batch comes from a pool, so its buffer may have grown
// for another client's large reply, and would count against this client for as long as it waits.
// A fresh read keeps its buffer: it usually waits for one etcd round trip, and would allocate one for every reply.
func (c *conn) dropSpareBuffer() {
	if len(c.w.B) == 0 && cap(c.w.B) > waitingBuffer {
		c.w.B = nil
		c.weigh()
	}
}

// evict closes connections until the others hold less than maxmemory-clients,
// as Redis does: those that hold most go first, and none that has said CLIENT
// NO-EVICT ON. Without wait it leaves that to somebody who is at it already.
func (s *Server) evict(wait bool) {
	limit := s.cfg.evictionLimit(s.engine.Replies.Reserved())
	m := &s.memory
	if limit == 0 || m.live.Load() <= limit {
		return
	}
	if !m.mu.TryLock() {
		// Somebody does it already.
		if !wait {
			return
		}
		m.mu.Lock()
	}
	defer m.mu.Unlock()
	over := m.live.Load() - limit
	now := time.Now()
	if over <= 0 || now.Before(m.notAgain) {
		return
	}
	var all []candidate
	s.each(func(c *conn) {
		if bytes, ok := c.mem.size(); ok && c.session.Evictable() {
			all = append(all, candidate{c, bytes})
		}
	})
	chosen := victims(all, over+limit/evictMore)
	for _, v := range chosen {
		bytes := v.c.mem.doom()
		m.evicted.Add(1)
		v.c.out.end(errEvicted)
		s.log.Debug("client evicted", "id", v.c.session.ID(), "memory", bytes, "maxmemory_clients", limit)
	}
	if len(chosen) == 0 {
		m.notAgain = now.Add(evictPause)
	} else if now.Sub(m.warned) >= time.Minute {
		m.warned = now
		s.log.Warn("evicted the largest clients, because all together exceed maxmemory-clients", "clients", len(chosen), "maxmemory_clients", limit)
	}
}

// candidate is a connection that may be evicted, and what it holds.
type candidate struct {
	c     *conn
	bytes int64
}

// victims are those to evict, in order, for at least so much to be given back,
// as far as there is so much.
func victims(all []candidate, back int64) []candidate {
	slices.SortFunc(all, func(a, b candidate) int { return cmp.Compare(b.bytes, a.bytes) })
	n := 0
	for ; n < len(all) && back > 0; n++ {
		back -= all[n].bytes
	}
	return all[:n]
}

// weigh brings the connection's footprint up to date, but for what its output
// holds. Only the connection's goroutine calls it.
func (c *conn) weigh() {
	n := connMemory + c.session.Memory()
	if c.rd != nil {
		n += int64(c.rd.Memory())
	}
	if c.batch != nil {
		n += c.batch.memory()
		c.making.Store(int64(cap(c.w.B)))
	}
	if c.loop == nil {
		n += goroutineMemory
	}
	if t := c.tls(); t != nil {
		n += int64(t.Memory())
	} else if c.stream() != nil {
		n += mux.StreamMemory
	}
	if l := c.link(); l != nil {
		n += l.resumable.Memory()
	}
	if n != c.weighed {
		c.mem.add(n - c.weighed)
		c.weighed = n
	}
}
