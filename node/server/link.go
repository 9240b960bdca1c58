package server

import (
	"cmp"
	"errors"
	"math"
	"os"
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/internal/net/poller"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/node/flow"
	"github.com/redoubtdb/redoubt/relay/channel"
	"github.com/redoubtdb/redoubt/relay/resume"
)

const (
	// maintainEvery is the period of engine.Resumables.Maintain.
	maintainEvery = 2 * time.Second
	// reclaimPause lets acknowledgements gather between two calls of engine.Resumables.Reclaim.
	reclaimPause = time.Millisecond
	// reclaimAgain is the period of those calls while the budget is full and no acknowledgement arrives.
	reclaimAgain = 100 * time.Millisecond
	// minRenewalPause is the time within which a link's further tokens are ignored.
	minRenewalPause = time.Minute
)

var errLinkBroken = errors.New("node: the link to the client's relay is broken")

// link is a forwarded connection's resumable link (package resume). It takes requests out of their frames, and frames
// replies before the output gets them. So a confirmation is held for the same commit as the replies that it confirms.
type link struct {
	c         *conn
	resumable engine.Resumable
	frames    channel.Requests
	received  uint64      // the request offset after the last read
	finished  atomic.Bool // the relay will not resume
	refused   atomic.Bool // it ends at a refusal that another link would meet too
	ended     bool        // the relay has been told not to resume
	renewed   time.Time   // when its last token was checked
}

// link is nil unless the connection is resumable.
func (c *conn) link() *link {
	l, _ := c.session.Link().(*link)
	return l
}

// confirmation is an engine.Confirmation of a batch's replies up to end, which are within mark number mark.
type confirmation struct {
	engine.Confirmation
	mark, end int
}

// serveResumable begins or resumes a connection on a link that has been accepted.
func (c *conn) serveResumable(p channel.Passed) error {
	l, all := &link{c: c}, &c.srv.engine.Resumables
	all.Attach(&l.resumable, c.session, l, c.carrier())
	state, err := c.carriedState(p)
	if p.Resume != nil {
		state, err = all.Resume(&l.resumable, *p.Resume)
	}
	if err == nil {
		err = c.arrive(Arrival{Primary: true, State: state})
		if errors.Is(err, engine.ErrLoginRefused) {
			err = errors.Join(err, engine.Refusal(resume.Denied))
		} else if err != nil && err != errMoved {
			err = errors.Join(err, all.RefuseSession(&l.resumable))
		}
	}
	if limit := c.outputLimit().Hard; err == nil && limit > 0 && l.resumable.Stored() > limit {
		// Sending them would cut the link without a reason, and the relay would try again.
		err = errors.Join(errOutputLimit, engine.Refusal(resume.TooLarge))
	}
	if err == nil {
		l.received, err = all.Start(&l.resumable)
	}
	if err != nil {
		l.end(err)
	}
	return err
}

func (s *Server) maintainLinks() {
	all := &s.engine.Resumables
	maintain := time.NewTicker(maintainEvery)
	defer maintain.Stop()
	var again <-chan time.Time
	for {
		select {
		case <-maintain.C:
			all.Maintain(time.Now())
			engine.EndExpiredLogins(s.engine)
		case <-all.ReclaimDue():
			time.Sleep(reclaimPause)
		case <-again:
		case <-s.ctx.Done():
			return
		}

		again = nil
		if all.Reclaim(time.Now()) {
			again = time.After(reclaimAgain)
		}
	}
}

// decode turns the result of a read from the link into that of a read from the client.
func (l *link) decode(b []byte, readErr error) (int, error) {
	n, err := l.frames.Decode(b)
	l.received += uint64(n)
	l.resumable.Acked(l.frames.Acked())
	if token := l.frames.TakeRenewal(); token != nil {
		l.renewLogin(token)
	}
	switch {
	case err != nil:
		return 0, errors.Join(err, engine.Refusal(resume.Protocol))
	case l.frames.Finished():
		l.finished.Store(true)
		l.resumable.Acked(math.MaxUint64)
	case readErr != nil && readErr != poller.ErrNothing && !errors.Is(readErr, os.ErrDeadlineExceeded):
		l.c.out.end(errLinkBroken)
		return n, errLinkBroken
	}
	return n, readErr
}

// renewLogin handles a sidecar's new token. A sidecar sends one an hour, and any client can act as one.
func (l *link) renewLogin(token []byte) {
	if time.Since(l.renewed) < minRenewalPause {
		return
	}
	l.renewed = time.Now()
	l.c.alone() // it verifies a signature
	l.c.session.RenewLogin(string(token))
}

// Broken implements engine.Link. A relay that resumes after a refusal has missed it, and perhaps the replies before it.
func (l *link) Broken() bool {
	err := l.c.out.over()
	return !l.finished.Load() && (l.refused.Load() || err == errLinkBroken || errors.As(err, new(writeError)))
}

// Finished implements engine.Link.
func (l *link) Finished() bool { return l.finished.Load() }

// Confirm implements engine.Link.
func (l *link) Confirm(c engine.Confirmation, replies []byte, seq, generation uint64) {
	l.c.out.push(appendConfirmed(nil, c, replies), seq, &l.c.srv.engine.Commits, generation)
}

func appendConfirmed(b []byte, c engine.Confirmation, replies []byte) []byte {
	b = channel.AppendConfirm(appendTokenOrPin(b, c), c.In, replies)
	if c.Ask {
		b = channel.AppendConfirm(b, c.In, nil)
	}
	return b
}

func appendTokenOrPin(b []byte, c engine.Confirmation) []byte {
	switch {
	case c.Pin != "":
		return channel.AppendPin(b, c.Pin)
	case c.Token != nil:
		return channel.AppendToken(b, c.Token)
	}
	return b
}

// framePush returns the frames of a push. The engine's lock is held.
func (l *link) framePush(push []byte) []byte {
	b := make([]byte, 0, framedSize(len(push)))
	switch c, confirms, counted := l.resumable.Invalidation(push); {
	case confirms:
		return appendConfirmed(b, c, push)
	case counted:
		return channel.AppendReplies(b, push)
	}
	if pin := l.resumable.Push(len(push)); pin != "" {
		b = channel.AppendPin(b, pin)
	}
	return channel.AppendReplies(b, push)
}

// frameMessage is framePush for a message with many receivers. It returns the frames that only this link gets, and
// then those that it shares with others, if any.
func (l *link) frameMessage(m *flow.Message) (own []byte, shared *flow.Message) {
	switch c, confirms, counted := l.resumable.Invalidation(m.Data); {
	case confirms:
		return appendConfirmed(nil, c, m.Data), nil
	case !counted:
		if pin := l.resumable.Push(len(m.Data)); pin != "" {
			own = channel.AppendPin(nil, pin)
		}
	}
	if m.Framed == nil {
		m.Framed = &flow.Message{Data: channel.AppendReplies(make([]byte, 0, framedSize(len(m.Data))), m.Data)}
	}
	return own, m.Framed
}

// framedSize estimates the size of n bytes of replies in frames.
func framedSize(n int) int { return n + n/1024 + 32 }

// confirm adds a confirmation of the replies so far, which have just been marked. A mark keeps only its last one.
func (b *batch) confirm(c engine.Confirmation) {
	if c.In == 0 {
		return
	}
	mark := len(b.marks) - 1
	if n := len(b.confirmations) - 1; n >= 0 && b.confirmations[n].mark == mark {
		last := b.confirmations[n]
		if c.Token == nil && c.Pin == "" {
			c.Token, c.Pin = last.Token, last.Pin
		}
		c.Ask = c.Ask || last.Ask
		b.confirmations = b.confirmations[:n]
	}
	b.confirmations = append(b.confirmations, confirmation{c, mark, len(b.w.B)})
}

// frame replaces the batch's replies with their frames, and returns the last offset that those confirm, or 0.
func (b *batch) frame() (confirmed uint64) {
	f, left := &b.framer, b.confirmations
	for i, m := range b.marks {
		if len(left) > 0 && left[0].mark == i {
			f.Inserted = appendTokenOrPin(f.Inserted, left[0].Confirmation)
			f.Confirm(left[0].In, left[0].end)
			if left[0].Ask {
				f.Confirm(left[0].In, left[0].end) // this one has no replies
			}
			confirmed, left = left[0].In, left[1:]
		}
		if len(left) == 0 { // otherwise the first replies of a transaction leave with its last, and are confirmed at once
			f.Replies(m.end)
		}
		b.marks[i].end = f.Len()
	}
	b.w.B, b.confirmations = f.Apply(b.w.B), b.confirmations[:0]
	return confirmed
}

// end tells the relay not to resume a connection that ends because of err, unless another primary can continue it.
func (l *link) end(err error) {
	c := l.c
	if errors.Is(err, engine.ErrLost) || errors.Is(err, errMoved) || c.Gone() || l.ended {
		return
	}
	l.ended = true
	var refusal engine.Refusal
	unasked := errors.As(err, &refusal) || errors.Is(err, errOutputLimit)
	why, grace := cmp.Or(resume.Reason(refusal), resume.Ended), quitGrace
	if why == resume.Unlogged || why == resume.ReplyChanged || why == resume.SessionState {
		l.refused.Store(true)
		grace = refusalGrace
	}
	c.srv.engine.Resumables.End(&l.resumable)
	frame := channel.AppendEnd(nil, why)
	if c.out.send(frame, []mark{{end: len(frame)}}, &c.srv.engine.Commits, 0) == nil {
		c.out.drain(grace)
	}
	if unasked {
		c.linger() // a reset could discard the last replies and the reason
	}
}
