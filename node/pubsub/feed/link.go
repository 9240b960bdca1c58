package feed

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/internal/resp"
)

const (
	// dialWithin bounds opening a feed, and confirmWithin the confirmation of requests. A subscription waits at most
	// their sum for an unresponsive peer.
	dialWithin    = 2 * time.Second
	confirmWithin = 3 * time.Second
)

var (
	errLeft        = errors.New("the node has left the cluster")
	errEnded       = errors.New("the node has shut down")
	errUnconfirmed = errors.New("the node has not confirmed a subscription in time")
)

// link keeps the feed from one process open.
type link struct {
	hub  *Hub
	peer Peer
	wake chan struct{} // there are changes

	// Guarded by the hub's lock.
	changes   map[Topic]bool // not yet sent; true: added. Nil while the feed is not open.
	confirmed uint64         // the hub's version that the peer has confirmed on this connection
	down      bool           // subscriptions do not wait for this peer
	overtaken bool           // one has not waited, so a replay may have messages from before it
	left      time.Time      // since when it is not among the peers
	stop      context.CancelCauseFunc
	stopped   bool // run has returned
	departing bool // it counts in Hub.departing
	ended     bool // the peer has sent End
	dead      bool // its process has exited, and cannot have published for a current subscriber

	// The position in the peer's messages, also guarded by the hub's lock.
	numbered   bool // the peer numbers them
	position   uint64
	positioned bool     // position is known
	gapless    bool     // the subscribers have had all their messages up to it
	resending  *catchUp // for which the peer was last asked to resend

	// Owned by run once it has started.
	replay bool // messages from before the first connection are needed
	fed    bool // a connection has carried messages
	lapsed bool // subscriptions were confirmed while the peer was unreachable
	blind  bool // and it was not known to be dead
}

// note queues a change. Opposite changes cancel out, so the queue is bounded by the topics of both sides.
func (l *link) note(t Topic, added bool) {
	if l.changes == nil {
		return
	}
	if queued, ok := l.changes[t]; ok && queued != added {
		delete(l.changes, t)
	} else {
		l.changes[t] = added
	}
	signal(l.wake)
}

func (l *link) run(ctx context.Context) {
	h := l.hub
	defer h.update(func() {
		l.down, l.stopped = true, true
		if l.departing {
			h.departing--
		}
	})
	for b := (backoff.Backoff{Most: time.Second}); ; {
		fed, err := l.connect(ctx)
		shutDown, again := errors.Is(err, errEnded), false
		h.update(func() {
			l.dead = errors.Is(err, ErrGone) && !l.blind
			again = l.noteEnd(shutDown)
			// After a break, subscriptions wait for one more attempt.
			l.changes, l.confirmed, l.down = nil, 0, !fed
		})
		switch {
		case again:
			continue
		case shutDown:
			return
		case ctx.Err() != nil:
			if context.Cause(ctx) == errLeft && (fed || l.blind) {
				l.missed(errLeft)
			}
			return
		case fed:
			l.missed(err)
			b.Reset()
			continue
		}
		h.cfg.Logger.Debug("cannot open the message feed of a node", "peer", l.peer.ID, "err", err)
		l.replay, l.lapsed, l.blind = !l.fed, true, l.blind || !errors.Is(err, ErrGone)
		_ = backoff.Sleep(ctx, b.Next())
	}
}

func (l *link) missed(why error) {
	l.hub.cfg.Logger.Info("messages of another node may have been lost, closing subscribers", "peer", l.peer.ID, "why", why)
	l.hub.cfg.Missed()
}

// connect runs one connection until it fails. fed reports that the peer has confirmed it.
func (l *link) connect(ctx context.Context) (fed bool, err error) {
	if ctx.Err() != nil {
		return false, ctx.Err()
	}
	dial, cancel := context.WithTimeout(ctx, dialWithin)
	nc, err := l.hub.cfg.Dial(dial, l.peer)
	cancel()
	if err != nil {
		return false, err
	}
	ctx, end := context.WithCancelCause(ctx)
	context.AfterFunc(ctx, func() { nc.Close() })
	synced, received := make(chan bool, 1), make(chan error, 1)
	go func() {
		err := l.receive(nc, synced)
		end(err)
		received <- err
	}()
	fed, err = l.request(ctx, nc, synced)
	end(err)
	if last := <-received; errors.Is(last, errEnded) {
		return fed, last
	}
	return fed, context.Cause(ctx)
}

// request sends the hub's topics and then their changes, one batch at a time.
func (l *link) request(ctx context.Context, nc Conn, synced <-chan bool) (fed bool, err error) {
	h := l.hub
	h.update(func() {
		l.changes, l.down = make(map[Topic]bool, len(h.topics)), false
		l.gapless, l.resending = false, nil
		for t := range h.topics {
			l.changes[t] = true
		}
	})
	for {
		h.mu.Lock()
		changes, version, sync := l.changes, h.version, l.nextSync()
		l.changes = map[Topic]bool{}
		h.mu.Unlock()
		complete, err := exchange(ctx, nc, changes, sync, synced)
		if err != nil {
			return fed, err
		}
		if !complete || l.lapsed && !l.replay {
			l.missed(errors.New("its feed was opened late"))
		}
		fed, l.fed, l.replay, l.lapsed, l.blind = true, true, false, false, false
		h.update(func() { l.confirmed, l.gapless = version, true })
		select {
		case <-l.wake:
		case <-ctx.Done():
			return fed, ctx.Err()
		}
	}
}

// exchange sends changes and waits for their confirmation.
func exchange(ctx context.Context, nc Conn, changes map[Topic]bool, sync Request, synced <-chan bool) (complete bool, err error) {
	var w resp.Writer
	for t, added := range changes {
		r := Request{Op: Unsubscribe, Topic: t}
		if added {
			r.Op = Subscribe
		}
		r.write(&w)
	}
	sync.write(&w)
	timeout := time.NewTimer(confirmWithin)
	defer timeout.Stop()
	if err := nc.SetWriteDeadline(time.Now().Add(confirmWithin)); err != nil {
		return false, err
	}
	if _, err := nc.Write(w.B); err != nil {
		return false, err
	}
	select {
	case complete = <-synced:
		return complete, nil
	case <-timeout.C:
		return false, errUnconfirmed
	case <-ctx.Done():
		if len(synced) > 0 { // End has followed at once
			return <-synced, nil
		}
		return false, ctx.Err()
	}
}

func (l *link) isOvertaken() bool {
	l.hub.mu.Lock()
	defer l.hub.mu.Unlock()
	return l.overtaken
}

// receive handles records until the connection or the feed ends.
func (l *link) receive(nc Conn, synced chan<- bool) error {
	rd := resp.NewReader(resp.Limits{})
	rd.SetAuthenticated(true)
	replaying, complete := true, true
	for {
		record, ok, err := rd.Next()
		switch {
		case err != nil:
			return err
		case !ok:
			if err := rd.Fill(nc); err != nil {
				return err
			}
			continue
		case len(record) != 4:
			return fmt.Errorf("feed: invalid record of %d words", len(record))
		}

		switch kind, number, numbered := parseKind(record[1]); {
		case kind == Message && replaying && l.isOvertaken():
			complete = false // a subscriber may have had it from another node
		case kind == Message, kind == Resent:
			l.hub.cfg.Deliver(l.peer, Delivery{Channel: record[2], Text: record[3], link: l, number: number, resent: kind == Resent})
		case kind == Synced && len(synced) == 0:
			l.hub.locked(func() { l.noteSynced(number, numbered, string(record[3]) == "1") })
			synced <- complete && string(record[2]) == "1"
			replaying, complete = false, true
		case kind == Reached && numbered:
			l.hub.locked(func() { l.reach(number) })
		case kind == End:
			if numbered {
				l.hub.locked(func() { l.reach(number) })
			}
			return errEnded
		default:
			return fmt.Errorf("feed: unexpected record %q", record[1])
		}
	}
}
