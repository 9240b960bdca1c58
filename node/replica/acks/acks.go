// Package acks tracks how far a primary's replicas have applied the log, for WAIT and WAITAOF.
//
// Every replica registers its position in etcd about once a second. One that has a Stream also acknowledges an
// entry as soon as it has applied it, but only on request. So nothing is sent unless a client asks.
//
// A registration outlasts its process by seconds. So a replica whose stream has closed is disconnected, and is not
// counted, until it opens another or the term ends. One that has had no stream may be too old for it, and is counted.
package acks

import (
	"context"
	"maps"
	"slices"
	"sync"
)

// Replica is a registered node of the shard.
type Replica struct {
	Key     string // identifies its process, see package channel
	Applied uint64
	Deposed bool // it is still registered as the primary, so only a stream shows that it is alive
}

// Tracker is safe for concurrent use, and its zero value knows no replicas. It calls the functions that it is
// given with its lock held, so they must not block or use it.
type Tracker struct {
	mu       sync.Mutex
	replicas []Replica
	streams  map[string]*Stream // by key
	closed   map[string]bool    // the keys of replicas that have lost a stream in this term
	waiters  map[*Waiter]struct{}
	used     bool // since the last Settle
}

// Stream is a connection on which a replica acknowledges entries.
type Stream struct {
	t                *Tracker
	key              string
	request          func(seq uint64)
	requested, acked uint64
	termOver         bool
}

// Waiter waits until enough replicas have applied an entry.
type Waiter struct {
	t     *Tracker
	seq   uint64
	want  int64
	count int64
	wake  func()
}

// SetReplicas replaces the registered replicas. No other process is counted.
func (t *Tracker) SetReplicas(replicas []Replica) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.replicas = replicas
	maps.DeleteFunc(t.closed, func(key string, _ bool) bool {
		return !slices.ContainsFunc(replicas, func(r Replica) bool { return r.Key == key })
	})
	t.updateWaiters()
}

// Open replaces a replica's stream. request asks the replica to acknowledge an entry. It is first called with the
// log's tail, because the requests on an earlier stream may be lost.
func (t *Tracker) Open(key string, tail uint64, request func(seq uint64)) *Stream {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.streams == nil {
		t.streams, t.closed = map[string]*Stream{}, map[string]bool{}
	}
	s := &Stream{t: t, key: key, request: request, requested: tail}
	t.streams[key] = s
	request(tail)
	return s
}

// Ack records that the replica has applied the log up to seq.
func (s *Stream) Ack(seq uint64) {
	s.t.mu.Lock()
	defer s.t.mu.Unlock()
	s.acked = seq
	s.t.updateWaiters()
}

// Close disconnects the replica, unless the stream was replaced or its term is over.
func (s *Stream) Close() {
	s.t.mu.Lock()
	defer s.t.mu.Unlock()
	if s.t.streams[s.key] != s {
		return
	}
	if delete(s.t.streams, s.key); !s.termOver {
		s.t.closed[s.key] = true
		s.t.updateWaiters()
	}
}

// EndTerm precedes the closing of a term's streams, which says nothing about their replicas.
func (t *Tracker) EndTerm() {
	t.mu.Lock()
	defer t.mu.Unlock()
	clear(t.closed)
	for _, s := range t.streams {
		s.termOver = true
	}
}

// Connected reports whether a replica is registered and not disconnected.
func (t *Tracker) Connected(key string) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.ContainsFunc(t.replicas, func(r Replica) bool { return r.Key == key && t.connected(r) })
}

func (t *Tracker) connected(r Replica) bool {
	return t.streams[r.Key] != nil || !t.closed[r.Key] && !r.Deposed
}

// Poll returns how many replicas are known to have applied seq, and asks the others to acknowledge it.
func (t *Tracker) Poll(seq uint64) int64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.used = true
	t.request(seq)
	return t.count(seq)
}

// Await calls wake once when want replicas have applied seq, which may be at once. The caller must call Stop.
func (t *Tracker) Await(seq uint64, want int64, wake func()) *Waiter {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.waiters == nil {
		t.waiters = map[*Waiter]struct{}{}
	}
	w := &Waiter{t: t, seq: seq, want: want, wake: wake}
	t.waiters[w] = struct{}{}
	t.request(seq)
	w.update()
	return w
}

// Stop ends the wait, after which wake is not called. It returns how many replicas have applied the entry, and
// whether those are enough. It may be called again.
func (w *Waiter) Stop() (count int64, enough bool) {
	w.t.mu.Lock()
	defer w.t.mu.Unlock()
	delete(w.t.waiters, w)
	return w.count, w.count >= w.want
}

// Settle waits until the connected replicas have applied seq, or ctx ends. A primary calls it before a planned
// failover, so that it can answer the pending WAITs. It returns at once if no client has polled.
func (t *Tracker) Settle(ctx context.Context, seq uint64) {
	t.mu.Lock()
	used, connected := t.used, min(len(t.streams), len(t.replicas))
	t.used = false
	t.mu.Unlock()
	if !used {
		return
	}
	ctx, done := context.WithCancel(ctx)
	defer done()
	defer t.Await(seq, int64(connected), done).Stop()
	<-ctx.Done()
}

func (t *Tracker) request(seq uint64) {
	for _, s := range t.streams {
		if seq > max(s.requested, s.acked) {
			s.requested = seq
			s.request(seq)
		}
	}
}

func (t *Tracker) count(seq uint64) (n int64) {
	for _, r := range t.replicas {
		if s := t.streams[r.Key]; r.Applied >= seq && t.connected(r) || s != nil && s.acked >= seq {
			n++
		}
	}
	return n
}

func (t *Tracker) updateWaiters() {
	for w := range t.waiters {
		w.update()
	}
}

func (w *Waiter) update() {
	if w.count = w.t.count(w.seq); w.count >= w.want {
		delete(w.t.waiters, w)
		w.wake()
	}
}
