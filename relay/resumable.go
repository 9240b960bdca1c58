package relay

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/internal/net/poller"
	"github.com/redoubtdb/redoubt/relay/channel"
	"github.com/redoubtdb/redoubt/relay/resume"
)

// stableAfter is how long a link without traffic must last for its end to count as a new outage.
const stableAfter = time.Second

// resumable does the I/O of package resume for one client, over as many links as it takes. The conversation's
// goroutine reads the links (replies.go). A second one reads the client, also between two links, so that it notices
// the client leave (requests.go).
type resumable struct {
	r      *Relay
	c      *Client
	v      *conversation
	client port
	poller *poller.Poller // nil: there is no loop

	ctx     context.Context // ends when the client leaves while no link is open
	abandon context.CancelFunc
	reading chan struct{} // closed when the second goroutine returns; nil: there is none
	pacer   pacer

	mu      sync.Mutex
	ledger  resume.Ledger
	open    *leg // the link that takes requests; nil: there is none
	share   share
	waiting time.Time // since when the first unconfirmed request has been the first
}

// leg is one link of a resumable connection.
type leg struct {
	dialed
	port     port
	out      linkWriter
	resumes  bool          // it is not the first
	resent   chan struct{} // closed when the backlog is written; nil: the link was never open
	partial  []byte        // input that is not handled yet
	closing  resume.Reason // the connection must be closed
	lastKind channel.Kind  // of the last frame
	acks     sync.WaitGroup

	// The connection's lock guards these, and also resent while requests are withheld.
	withheld   []byte
	quiet      context.Context // the quiet period in which they are
	overflowed context.Context // one in which there were too many
	acked      uint64          // the offset of the last acknowledgement that the node has asked for
	acking     bool            // a goroutine writes those

	// Of a planned move.
	state, rest []byte
	moved       bool // rest is complete
}

// carry forwards a client whose first link is resumable. It returns nil if the client is to continue as a new
// connection, as after a planned failover.
func (r *Relay) carry(c *Client, v *conversation, first dialed) error {
	s := &resumable{r: r, c: c, v: v}
	s.ctx, s.abandon = context.WithCancel(r.ctx)
	defer s.abandon()
	s.poller = r.pollerFor(c.Conn, c.lane)
	s.client = newPort(s.poller, c.Conn)
	c.Conn = s.client.Conn
	defer context.AfterFunc(r.ctx, func() { s.client.Close() })()
	defer r.cfg.Resumptions.release(&s.share)

	why := s.run(first)
	if why == "" {
		return s.client.release(c)
	}
	r.countClose(why)
	r.hangUp(c, v, func() {
		if s.reading != nil {
			s.awaitReader()
		}
	})
	return fmt.Errorf("%w: %s", errEnded, why)
}

// run serves one link after another, and returns why the connection is closed, if it is.
func (s *resumable) run(link dialed) resume.Reason {
	var lastEpoch int64
	for resumes := false; ; resumes = true {
		l := &leg{dialed: link, resumes: resumes}
		began, before := time.Now(), s.confirmed()
		s.serve(l)
		switch {
		case l.moved:
			s.c.State, s.c.Early, s.c.left, s.c.outage = l.state, l.rest, l.to.Epoch, time.Time{}
			s.c.inDoubt = false
			return ""
		case l.closing != "":
			return l.closing
		case s.v.drained.Load():
			return resume.Ended
		}
		// A request that ends one link after another, or one primary after another, is given up with the outage.
		opened, blameless := l.resent != nil, l.to.Epoch != lastEpoch && s.waited() == 0
		worked := opened && (blameless || s.confirmed() != before || time.Since(began) > stableAfter)
		if lastEpoch = l.to.Epoch; worked || s.c.outage.IsZero() {
			s.c.outage = time.Now()
		}
		var why resume.Reason
		if link, why = s.replace(l, worked); link.up == nil {
			return why
		}
	}
}

// confirmed returns the end of the answered requests.
func (s *resumable) confirmed() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.ledger.Confirmed().In
}

// serve reads a link to its end, and closes it.
func (s *resumable) serve(l *leg) {
	defer s.r.leave(l.to)
	l.port = newPort(s.poller, l.up)
	l.out.port = l.port
	defer context.AfterFunc(l.to.ctx, func() { l.up.Close() })()
	defer context.AfterFunc(s.ctx, func() { l.up.Close() })()
	stopRenewals := s.startRenewals(l)
	err := s.readReplies(l)
	s.mu.Lock()
	s.open, l.withheld = nil, nil
	s.mu.Unlock()
	s.v.up.Store(nil)
	l.up.Close()
	stopRenewals()
	l.acks.Wait()
	if l.resent != nil {
		<-l.resent
	}
	if err != nil {
		s.r.cfg.Logger.Debug("a client's link to the primary has broken", "node", l.to.Addr, "err", err)
	}
}

// replace returns the link that follows a broken one. With neither a link nor a reason, the connection had not begun.
func (s *resumable) replace(broken *leg, worked bool) (dialed, resume.Reason) {
	s.mu.Lock()
	unused := !broken.resumes && broken.resent == nil && s.ledger.Unused()
	request, why := s.ledger.Break()
	s.mu.Unlock()
	if !unused {
		if why != "" {
			return dialed{}, why
		}
		s.startReading() // an interrupted move has stopped it
	}

	var link dialed
	var err error
	brokeAt := time.Now()
	if !worked {
		patience := Patience
		if broken.resent != nil { // its requests may be the cause
			patience = shortPatience
		}
		ctx, cancel := context.WithDeadline(s.ctx, s.c.outage.Add(patience))
		err = awaitRetry(ctx, broken.to.Target, time.Since(s.c.outage))
		cancel()
	}
	if err == nil && !unused {
		s.c.inDoubt = request.Sent > request.At.In
		link, err = s.r.reachInTurn(s.ctx, s.c.outage, s.r.cfg.FindToResume, s.c, func(p *channel.Passed) {
			request.Waited = s.waited()
			p.State, p.Resume = nil, &request
		})
	}
	switch {
	case err != nil && s.ctx.Err() != nil:
		return dialed{}, resume.ClientGone
	case err != nil:
		return dialed{}, closeReason(err, !worked && time.Since(brokeAt) < evidenceFor)
	case !unused && !link.resumable:
		link.up.Close()
		s.r.leave(link.to)
		return dialed{}, resume.OldFormat
	}
	return link, ""
}

// waited returns resume.Request.Waited.
func (s *resumable) waited() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.ledger.Pending() {
		return 0
	}
	return time.Since(s.waiting)
}

// begin opens a link at its first confirmation. s.mu is held.
func (s *resumable) begin(l *leg) resume.Reason {
	backlog, why := s.ledger.Begin()
	if why != "" {
		return why
	}
	s.open = l
	s.sendBacklog(l, backlog)
	if l.resumes {
		s.r.cfg.Resumptions.resumed.Inc()
	} else if len(s.c.Early) == 0 {
		s.v.hears() // it is owed nothing
	}
	if len(backlog) > 0 {
		s.v.says()
	}
	s.v.up.Store(&l.up)
	s.startReading()
	return ""
}

// stopSending answers Moved: it ends the link's requests, so that the node can return those that it has not executed.
func (s *resumable) stopSending(l *leg) error {
	s.mu.Lock()
	movable := s.ledger.Movable()
	s.mu.Unlock()
	if !movable {
		return errors.New("the node has moved a client that it was still resuming")
	}
	if err := errors.Join(l.up.SetDeadline(time.Now().Add(moveFor)), s.stopReading()); err != nil {
		return err
	}
	s.release()
	<-l.resent
	_ = l.out.end(nil)
	return l.up.CloseWrite() // it fails if any write has
}
