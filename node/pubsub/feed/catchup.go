package feed

import "time"

// Position is how far the subscribers of a node have come in the messages of one process. Nodes exchange it as JSON.
type Position struct {
	Peer
	// Number is that of the last message that was delivered, or that matched no subscription.
	Number uint64 `json:"n,omitempty"`
	// Ended is set if the process publishes no more messages, and the subscribers have had them all.
	Ended bool `json:"ended,omitempty"`
}

// Delivery is a message from a feed. Its slices are valid only during Config.Deliver.
type Delivery struct {
	Channel, Text []byte

	link   *link
	number uint64 // 0: the peer does not number its messages
	resent bool
}

// Accept reports whether the message is for the current subscribers, and whether it is for those of CatchUp. The caller
// holds the lock under which it delivers the message and calls Positions and CatchUp, so that these see it as one step.
func (d Delivery) Accept() (current, moving bool) {
	l, h := d.link, d.link.hub
	h.mu.Lock()
	defer h.mu.Unlock()
	c := h.catchUp
	if d.resent {
		return false, c != nil && l.resending == c
	}
	if d.number > 0 {
		l.reach(d.number)
	}
	return true, c != nil && !c.lacks(l)
}

// Positions returns how far the subscribers have come with each node, or nil if that is unknown for one.
// published is the number of this node's last message.
func (h *Hub) Positions(published uint64) []Position {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.peers == nil || h.departing > 0 {
		return nil
	}
	all := []Position{{Peer: h.cfg.Self(), Number: published}}
	for _, l := range h.links {
		ended := l.ended || l.dead
		if !ended && !(l.gapless && l.positioned) {
			return nil
		}
		all = append(all, Position{Peer: l.peer, Number: l.position, Ended: ended})
	}
	return all
}

// Behind reports whether the open feed from a process has yet to deliver its messages up to a number.
func (h *Hub) Behind(key string, number uint64) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	l := h.links[key]
	return l != nil && l.changes != nil && l.positioned && l.position < number
}

// Own returns the number of this node's last message that positions cover. known is false if they do not list the node.
func (h *Hub) Own(positions []Position) (number uint64, known bool) {
	self := h.cfg.Self()
	for _, p := range positions {
		if p.Key == self.Key {
			return p.Number, true
		}
	}
	return 0, false
}

// catchUp brings a new primary every message after the positions of the previous one. The hub's lock guards it.
type catchUp struct {
	behind map[*link]gap
	failed bool
	done   chan struct{} // closed when it has failed, or when no link is behind for the first time
}

// gap is where a peer must resend from.
type gap struct {
	after  uint64
	listed bool // in the positions; otherwise the previous primary did not know the process
	ended  bool
}

func (c *catchUp) lacks(l *link) bool {
	_, behind := c.behind[l]
	return behind
}

// settle notes that a link has closed its gap, or cannot.
func (c *catchUp) settle(l *link, complete bool) {
	delete(c.behind, l)
	c.failed = c.failed || !complete
	c.finishIfSettled()
}

func (c *catchUp) finishIfSettled() {
	select {
	case <-c.done:
	default:
		if c.failed || len(c.behind) == 0 {
			close(c.done)
		}
	}
}

// CatchUp asks every peer to resend its messages after a position, and then to send all messages, whatever their channel,
// until EndCatchUp. Delivery.Accept reports each of them once as moving.
func (h *Hub) CatchUp(positions []Position) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.idle, h.catchUp = time.Now(), nil
	wasActive := h.active
	if !wasActive {
		h.active = true
		h.linkPeers(false)
	}

	gaps, self := map[string]gap{}, h.cfg.Self()
	for _, p := range positions {
		gaps[p.Key] = gap{after: p.Number, listed: true, ended: p.Ended}
		// A process that shuts down has left the peers and ended its feeds, but still resends for a moment.
		l := h.links[p.Key]
		if p.Key != self.Key && !p.Ended && (l == nil || l.ended && !l.isAt(p.Number)) {
			h.link(p.Peer, wasActive && l == nil) // current subscribers need the first messages of a new process
		}
	}

	c := &catchUp{behind: map[*link]gap{}, failed: h.peers == nil, done: make(chan struct{})}
	for key, l := range h.links {
		switch g := gaps[key]; {
		case l.ended:
		case l.dead:
			c.failed = c.failed || g.listed && !g.ended
		default:
			c.behind[l] = g
			signal(l.wake)
		}
	}
	c.finishIfSettled()
	h.catchUp = c
	signal(h.changed)
}

// AwaitCatchUp blocks until CatchUp has succeeded or failed, or for as long as an unresponsive peer may take.
func (h *Hub) AwaitCatchUp() {
	h.mu.Lock()
	c := h.catchUp
	h.mu.Unlock()
	if c == nil {
		return
	}
	timeout := time.NewTimer(dialWithin + confirmWithin)
	defer timeout.Stop()
	select {
	case <-c.done:
	case <-timeout.C:
	}
}

// CaughtUp reports whether all messages after the positions of CatchUp have been delivered, or are still to be.
func (h *Hub) CaughtUp() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	c := h.catchUp
	return c != nil && !c.failed && len(c.behind) == 0
}

// EndCatchUp limits the feeds to the hub's topics again.
func (h *Hub) EndCatchUp() {
	h.mu.Lock()
	defer h.mu.Unlock()
	c := h.catchUp
	if c == nil {
		return
	}
	h.catchUp = nil
	c.failed = true
	c.finishIfSettled()
	for _, l := range h.links {
		signal(l.wake)
	}
}

// The methods of link below need the hub's lock.

// reach notes that no message up to a number is still to come.
func (l *link) reach(number uint64) { l.position, l.positioned, l.numbered = number, true, true }

func (l *link) isAt(number uint64) bool { return l.positioned && l.position == number }

// gap returns what the link has to catch up on.
func (l *link) gap() (_ gap, behind bool) {
	if l.hub.catchUp == nil {
		return gap{}, false
	}
	g, behind := l.hub.catchUp.behind[l]
	return g, behind
}

// nextSync returns the Sync that ends the next batch of requests.
func (l *link) nextSync() Request {
	r := Request{Op: Sync, Replay: l.replay}
	g, behind := l.gap()
	switch {
	case !behind:
		r.All = l.hub.catchUp != nil && l.resending == l.hub.catchUp
	case g.listed && !g.ended, l.numbered && l.gapless: // an older node would end the feed
		r.All, r.Resend, r.After = true, true, g.after
		r.Replay = r.Replay || !g.listed
		l.resending = l.hub.catchUp
	}
	return r
}

// noteSynced handles the confirmation of a Sync. numbered is false if it has no number.
func (l *link) noteSynced(number uint64, numbered, resent bool) {
	l.positioned = false // the peer may have published more before the topics changed
	if numbered {
		l.reach(number)
	}

	_, behind := l.gap()
	switch c := l.hub.catchUp; {
	case !behind:
	case l.resending == c:
		c.settle(l, resent)
	case l.numbered:
		signal(l.wake)
	default:
		c.settle(l, false)
	}
}

// noteEnd handles the end of a connection. shutDown is set if the peer has sent End. It reports whether the link needs another
// connection all the same.
func (l *link) noteEnd(shutDown bool) (again bool) {
	g, behind := l.gap()
	switch c := l.hub.catchUp; {
	case !behind:
	case g.ended, shutDown && l.isAt(g.after), l.dead && !g.listed:
		c.settle(l, true)
	case shutDown && g.listed:
		return true // End has crossed the request
	default:
		c.settle(l, false)
	}
	l.ended = shutDown
	return false
}
