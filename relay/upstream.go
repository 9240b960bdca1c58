package relay

import (
	"context"
	"errors"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/redoubtdb/redoubt/internal/net/backoff"
)

const (
	// silentFor is how long a node that is not the one any more may take for an answer before it is
	// taken for lost.
	silentFor = 300 * time.Millisecond
	// silentInMove replaces it for a node that has announced a planned move, for which it allows itself 2 s.
	silentInMove = 3 * time.Second
	// silentStep is the unit in which both are counted. A stall of this process counts as one step.
	silentStep = 30 * time.Millisecond
	// askEvery is the pause between two such questions.
	askEvery = time.Second
	// idleFor is how long shared links outlast their last client, so that the next one needs no handshake.
	idleFor = time.Minute
)

// upstream is a node that clients are passed on to, until it has had none for idleFor. A host that is
// lost closes no connections: without somebody who finds out, its clients would wait for
// many minutes.
type upstream struct {
	Target
	ctx      context.Context // ends when the node is lost
	cancel   context.CancelFunc
	lanes    []lane
	moving   atomic.Bool // it has begun to move clients to the next primary
	answered progress

	// The relay's lock guards these.
	clients int
	idle    *time.Timer // runs while there are none
}

// join counts one more client of a node.
func (r *Relay) join(t Target) *upstream {
	r.mu.Lock()
	defer r.mu.Unlock()
	u := r.upstreams[t.Key]
	if u == nil || u.Epoch != t.Epoch || u.ctx.Err() != nil {
		u = &upstream{Target: t, lanes: make([]lane, r.loops.lanes)}
		u.ctx, u.cancel = context.WithCancel(r.ctx)
		r.upstreams[t.Key] = u
		r.wg.Go(func() { r.mind(u) })
	}
	if u.clients++; u.idle != nil {
		u.idle.Stop()
	}
	return u
}

// leave takes join back.
func (r *Relay) leave(u *upstream) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if u.clients--; u.clients > 0 {
		return
	}
	if u.worthKeeping() {
		u.idle = time.AfterFunc(idleFor, func() { r.dropIfIdle(u) })
	} else {
		r.drop(u)
	}
}

// worthKeeping reports whether there is a link to reuse. A node that has declined one is asked again by the next upstream.
func (u *upstream) worthKeeping() (worth bool) {
	for i := range u.lanes {
		linked, declined := u.lanes[i].state()
		if declined {
			return false
		}
		worth = worth || linked
	}
	return worth && u.ctx.Err() == nil
}

// dropIfIdle ends an upstream without clients, and reports whether it is one.
func (r *Relay) dropIfIdle(u *upstream) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if u.clients == 0 {
		r.drop(u)
	}
	return u.clients == 0
}

// drop ends an upstream. r.mu is held.
func (r *Relay) drop(u *upstream) {
	if u.cancel(); u.idle != nil {
		u.idle.Stop()
	}
	if r.upstreams[u.Key] == u {
		delete(r.upstreams, u.Key)
	}
}

// lost reports whether a node's host does not answer a dial. A refusal is an answer.
func (r *Relay) lost(u *upstream) bool {
	ctx, cancel := context.WithCancel(u.ctx)
	defer cancel()
	result := make(chan error, 1)
	r.wg.Go(func() {
		nc, err := r.cfg.Identity.DialForLoop(ctx, u.Addr, u.Key)
		if err == nil {
			nc.Close()
		}
		result <- err
	})
	for waited := time.Duration(0); waited < u.allowedSilence(); waited += silentStep {
		select {
		case err := <-result:
			return unroutable(err)
		case <-time.After(silentStep):
		}
	}
	return true
}

// allowedSilence is how long the upstream may take to answer a dial.
func (u *upstream) allowedSilence() time.Duration {
	switch {
	case u.Detour != nil:
		return silentOnDetour
	case u.moving.Load():
		return silentInMove
	}
	return silentFor
}

// unroutable reports whether a dial has failed for lack of a path to the host. Linux returns EINVAL for a blackhole
// route, EACCES for a prohibited one, and EPERM for a local firewall.
func unroutable(err error) bool {
	switch errno, _ := errors.AsType[syscall.Errno](err); errno {
	case syscall.EHOSTUNREACH, syscall.ENETUNREACH, syscall.EHOSTDOWN, syscall.ENETDOWN, syscall.EINVAL, syscall.EACCES, syscall.EPERM:
		return true
	}
	return false
}

// mind ends what is passed on to a node when that is not the one any more and does not answer. One
// that answers moves its clients on, or ends their conversations, by itself.
func (r *Relay) mind(u *upstream) {
	defer r.dropIfIdle(u)
	defer u.cancel()
	for u.Over(u.ctx) == nil && !r.dropIfIdle(u) {
		if r.lost(u) {
			r.cfg.Logger.Warn("the node that clients were forwarded to has stopped responding", "node", u.Addr)
			return
		}
		if backoff.Sleep(u.ctx, askEvery) != nil {
			return
		}
	}
}
