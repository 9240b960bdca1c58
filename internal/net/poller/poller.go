package poller

import (
	"errors"
	"fmt"
	"math"
	"net"
	"runtime"
	"sync"
	"sync/atomic"
	"syscall"
	"unique"
)

// ErrClosed is what Wait returns once the Poller is closed.
var ErrClosed = errors.New("poller: closed")

// Poller watches connections. One goroutine at a time calls Wait.
type Poller struct {
	events   events
	woken    atomic.Bool // Wake was called and Wait has not returned since
	sleeping atomic.Bool // Wait waits for the system, which Wake has to interrupt
	load     load        // only Wait uses it
	hasTasks atomic.Bool
	running  []Task // only Wait uses it

	mu     sync.Mutex
	conns  []*Conn // by fd
	turns  int32   // connections there have been
	posted []*Conn // what Wait is to tell of
	tasks  []Task  // what it is to run
	closed bool
}

// New makes a Poller; errors.ErrUnsupported: not on this system.
func New() (*Poller, error) {
	p := &Poller{}
	if err := p.events.open(); err != nil {
		return nil, fmt.Errorf("poller: %w", err)
	}
	return p, nil
}

// Watchable is a TCP or Unix connection of package net.
type Watchable interface {
	net.Conn
	syscall.Conn
}

// Watch takes a connection over from package net: nc is closed then, but not if there is an error. Somebody
// reads it: it is not parked. owner is for those who are told of it by Wait.
func (p *Poller) Watch(nc Watchable, owner any) (_ *Conn, err error) {
	defer func() {
		if err == nil {
			_ = nc.Close() // fails only if it was closed meanwhile, which does not affect the copy
		}
	}()
	fd, err := take(nc)
	if err != nil {
		return nil, err
	}
	c := &Conn{p: p, fd: fd, local: unique.Make(compact(nc.LocalAddr())), peer: compact(nc.RemoteAddr()), owner: owner, readable: true}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		closeFD(fd)
		return nil, ErrClosed
	}
	p.turns = p.turns%math.MaxInt32 + 1
	c.turn = p.turns
	for len(p.conns) <= fd {
		p.conns = append(p.conns, make([]*Conn, max(64, len(p.conns)))...)
	}
	p.conns[fd] = c
	if err := p.events.add(fd, c.turn, !c.overUnix()); err != nil {
		p.conns[fd] = nil
		closeFD(fd)
		return nil, err
	}
	return c, nil
}

// forget ends the watching of a connection, before its fd is closed.
func (p *Poller) forget(c *Conn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.conns[c.fd] == c {
		p.conns[c.fd] = nil
	}
}

// post has Wait tell of c.
func (p *Poller) post(c *Conn) {
	if t, ok := c.owner.(Task); ok {
		p.Do(t)
		return
	}
	p.mu.Lock()
	p.posted = append(p.posted, c)
	p.mu.Unlock()
	p.Wake()
}

// Wake makes Wait return: the present call, or the next one.
func (p *Poller) Wake() {
	if !p.woken.Swap(true) && p.sleeping.Load() {
		p.events.interrupt()
	}
}

// Wait appends to ready the connections that were parked and can be read, or have ended. It waits until there is
// one or Wake is called. yield has it let other goroutines go first: they may be what clients wait for, and would wait for
// this processor while it sleeps.
func (p *Poller) Wait(ready []*Conn, yield bool) ([]*Conn, error) {
	before := len(ready)
	if yield {
		p.load.yield()
	}
	for {
		p.RunTasks()
		woken := p.woken.Swap(false)
		n, err := p.events.poll(0)
		if err == nil && n == 0 && !woken && yield {
			runtime.Gosched()
			n, err = p.events.poll(0)
		}
		if err == nil && n == 0 && !woken {
			p.sleeping.Store(true)
			if !p.woken.Load() && !p.hasTasks.Load() { // a caller that set one of these may not have seen the sleeping flag
				n, err = p.sleep()
			}
			p.sleeping.Store(false)
			woken = p.woken.Swap(false)
		}
		if err != nil {
			return ready, err
		}
		p.load.events += n
		p.mu.Lock()
		if p.closed {
			p.mu.Unlock()
			return ready, ErrClosed
		}
		ready = p.takePosted(ready)
		start := len(ready)
		for i := range n {
			if fd, turn := p.events.of(i); fd >= 0 && p.conns[fd] != nil && p.conns[fd].turn == turn {
				ready = append(ready, p.conns[fd])
			} else {
				ready = append(ready, nil)
			}
		}
		p.mu.Unlock()
		told, ranTask := ready[start:start], false
		for i, c := range ready[start:] {
			if c == nil || !c.noted(p.events.what(i)) {
				continue
			}
			if t, ok := c.owner.(Task); ok {
				t()
				ranTask = true
			} else {
				told = append(told, c)
			}
		}
		clear(ready[start+len(told):])
		ready = ready[:start+len(told)]
		if ranTask && p.woken.Swap(false) { // saves the connections that it has posted another system call
			p.mu.Lock()
			ready, woken = p.takePosted(ready), true
			closed := p.closed
			p.mu.Unlock()
			if closed {
				return ready, ErrClosed
			}
		}
		if woken || len(ready) > before {
			return ready, nil
		}
	}
}

// takePosted moves the posted connections to ready. p.mu is held.
func (p *Poller) takePosted(ready []*Conn) []*Conn {
	ready = append(ready, p.posted...)
	clear(p.posted)
	p.posted = p.posted[:0]
	return ready
}

// Close ends Wait. The connections are to be closed before.
func (p *Poller) Close() {
	p.mu.Lock()
	p.closed = true
	p.mu.Unlock()
	p.Wake()
}

// Release gives back what the Poller has of the system, once nobody calls Wait any more.
func (p *Poller) Release() error { return p.events.close() }
