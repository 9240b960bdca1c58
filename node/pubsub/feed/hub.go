package feed

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"sync"
	"time"
)

const (
	// wantedFor is how long a topic stays requested for a subscription that is yet to be executed.
	wantedFor = 10 * time.Second
	// idleFor is how long feeds stay open after the last topic is gone.
	idleFor = time.Minute
	// departureGrace is how long the feed of a node that has left the cluster may take to end. A node that shuts down
	// ends its registration first.
	departureGrace = 3 * time.Second
	// sweepEvery is how often those times are checked while there are topics or feeds.
	sweepEvery = time.Second
)

// Peer is a process of another node.
type Peer struct {
	ID        string `json:"id"`
	Addr      string `json:"addr"`
	Key       string `json:"key"` // identifies the process, see package channel
	SameShard bool   `json:"same_shard,omitempty"`
}

// Conn is a connection to a peer, such as a net.Conn.
type Conn interface {
	io.ReadWriteCloser
	SetWriteDeadline(time.Time) error
}

// Config is what a Hub needs. The functions are called from several goroutines, and may call the Hub.
type Config struct {
	// Self is this process, as the other nodes of its shard see it. It must not call the Hub.
	Self func() Peer
	// Dial opens a feed. Its error wraps ErrGone if the peer's process is known to be dead.
	Dial func(context.Context, Peer) (Conn, error)
	// Deliver sends a message to the node's subscribers. It calls Delivery.Accept.
	Deliver func(from Peer, d Delivery)
	// Missed reports that the current subscribers may have missed a message.
	Missed func()
	// Progress reports that Want, which has returned false, may succeed now.
	Progress func()
	Logger   *slog.Logger
}

// ErrGone is wrapped by Config.Dial for a dead process, on which nothing can be published.
var ErrGone = errors.New("the node's process has exited")

// Hub keeps a node's feeds. Its methods may be called concurrently and do not wait.
type Hub struct {
	cfg     Config
	changed chan struct{} // wakes Run

	mu      sync.Mutex
	peers   map[string]Peer     // by key
	topics  map[Topic]uint64    // the version at which each was added
	wanted  map[Topic]time.Time // until when, of the topics that have no subscriber yet
	version uint64
	links   map[string]*link // by key
	active  bool             // there is a link to every peer
	idle    time.Time        // when the last topic was removed
	waiting bool             // Want has returned false since the last Progress

	departing int      // removed links that are yet to report missed messages
	catchUp   *catchUp // nil: there is none
}

// NewHub returns a hub without peers or topics. It does nothing until Run.
func NewHub(cfg Config) *Hub {
	return &Hub{cfg: cfg, changed: make(chan struct{}, 1), topics: map[Topic]uint64{}, wanted: map[Topic]time.Time{}, links: map[string]*link{}}
}

// SetPeers names the other nodes of the cluster.
func (h *Hub) SetPeers(peers []Peer) {
	h.mu.Lock()
	defer h.mu.Unlock()
	first := h.peers == nil
	h.peers = make(map[string]Peer, len(peers))
	for _, p := range peers {
		h.peers[p.Key] = p
	}
	if h.active {
		h.linkPeers(true)
	}
	if first {
		for _, l := range h.links {
			l.overtaken = true
		}
	}
}

// linkPeers adds the missing links. A peer that is discovered late may have published already.
func (h *Hub) linkPeers(late bool) {
	for key, p := range h.peers {
		if h.links[key] == nil {
			h.link(p, late)
		}
	}
	signal(h.changed)
}

// link adds a link, or replaces one that has ended.
func (h *Hub) link(p Peer, late bool) {
	if old := h.links[p.Key]; old != nil {
		old.stop(nil)
	}
	l := &link{hub: h, peer: p, replay: late, wake: make(chan struct{}, 1)}
	h.links[p.Key] = l
	if h.catchUp != nil {
		h.catchUp.behind[l] = gap{}
	}
}

// Want requests topics for a subscription that is about to be executed, and reports whether every reachable peer has
// confirmed them.
func (h *Hub) Want(topics []Topic) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	var newest uint64
	for _, t := range topics {
		if _, unused := h.wanted[t]; unused || h.topics[t] == 0 {
			h.wanted[t] = time.Now().Add(wantedFor)
			h.add(t)
		}
		newest = max(newest, h.topics[t])
	}
	for _, l := range h.links {
		if !l.down && l.confirmed < newest {
			h.waiting = true
			return false
		}
	}
	for _, l := range h.links {
		l.overtaken = l.overtaken || l.down
		l.gapless = l.gapless && !l.down
	}
	return true
}

// Subscribed notes that a topic has got its first subscriber, or has lost its last one.
func (h *Hub) Subscribed(t Topic, has bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(h.wanted, t)
	if has {
		h.add(t)
	} else {
		h.remove(t)
	}
}

func (h *Hub) add(t Topic) {
	if h.topics[t] != 0 {
		return
	}
	h.version++
	h.topics[t] = h.version
	if !h.active {
		h.active = true
		h.linkPeers(false)
	}
	for _, l := range h.links {
		l.note(t, true)
	}
}

func (h *Hub) remove(t Topic) {
	if delete(h.topics, t); len(h.topics) == 0 {
		h.idle = time.Now()
	}
	for _, l := range h.links {
		l.note(t, false)
	}
}

// Feeds returns the number of open feeds.
func (h *Hub) Feeds() (open int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, l := range h.links {
		if l.changes != nil {
			open++
		}
	}
	return open
}

// Run keeps the feeds until ctx ends. It owns their goroutines.
func (h *Hub) Run(ctx context.Context) error {
	var running sync.WaitGroup
	defer running.Wait()
	for {
		var due <-chan time.Time
		if h.sweep(ctx, &running) {
			due = time.After(sweepEvery)
		}
		select {
		case <-due:
		case <-h.changed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// sweep starts new links, and ends the topics and links whose time is over. It reports whether the hub is active.
func (h *Hub) sweep(ctx context.Context, running *sync.WaitGroup) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	now := time.Now()
	for t, until := range h.wanted {
		if now.After(until) {
			delete(h.wanted, t)
			h.remove(t)
		}
	}
	h.active = h.active && (len(h.topics) > 0 || now.Sub(h.idle) < idleFor)
	for key, l := range h.links {
		if l.stop == nil {
			lctx, stop := context.WithCancelCause(ctx)
			l.stop = stop
			running.Go(func() { l.run(lctx) })
		}
		switch _, present := h.peers[key]; {
		case !h.active:
			l.stop(nil)
			delete(h.links, key)
		case present:
			l.left = time.Time{}
		case l.left.IsZero():
			l.left = now
		case now.Sub(l.left) >= departureGrace:
			if !l.stopped {
				l.departing = true
				h.departing++
			}
			l.stop(errLeft)
			delete(h.links, key)
		}
	}
	return h.active
}

// update changes a link under the lock, and then lets waiting subscriptions try again.
func (h *Hub) update(change func()) {
	h.mu.Lock()
	change()
	waiting := h.waiting
	h.waiting = false
	h.mu.Unlock()
	if waiting {
		h.cfg.Progress()
	}
}

func (h *Hub) locked(change func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	change()
}

func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
