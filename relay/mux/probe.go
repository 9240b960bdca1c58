package mux

import (
	"context"
	"time"
)

// quietAfter is how long a request goes without any input on its link before the link is quiet.
const quietAfter = 10 * time.Millisecond

// prober is what a dialer knows of its peer's responsiveness. The link's lock guards it.
type prober struct {
	keepAlive bool
	sent      time.Time     // the unanswered probe; zero: there is none
	answers   bool          // the peer has answered one, which an older version never does
	roundTrip time.Duration // the shortest so far
	asked     time.Time     // the first call of Quiet since the last input
	quiet     context.Context
	heard     context.CancelFunc // ends quiet
}

// KeepAlive sets whether a dialer's link lasts while it has no streams. An older peer ends it regardless.
func (l *Link) KeepAlive(on bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.prober.keepAlive = on
}

// Quiet is called by the dialer before it writes a request. It returns nil unless the peer may be lost. Otherwise the
// result ends with the link's next input, which a live peer sends within a round trip. After the link's end, it never does.
func (s *Stream) Quiet() context.Context {
	l, now := s.state.link, time.Now()
	l.mu.Lock()
	defer l.mu.Unlock()
	switch p := &l.prober; {
	case l.err != nil:
		return context.Background()
	case p.quiet != nil:
	case !p.answers:
		l.probe()
	case l.silence.Load() > 1, !p.asked.IsZero() && now.Sub(p.asked) > quietAfter+p.roundTrip:
		p.quiet, p.heard = context.WithCancel(context.Background())
		l.probe()
	case p.asked.IsZero():
		p.asked = now
	}
	return l.prober.quiet
}

// probe asks the peer for a heartbeat, unless an answer is still due. l.mu is held.
func (l *Link) probe() {
	if l.prober.sent.IsZero() && l.lastID > 0 {
		l.prober.sent = time.Now()
		l.send(frame{kind: kindHeartbeat, stream: l.lastID})
	}
}

// receiveProbe handles a probe, or its answer. l.mu is held.
func (l *Link) receiveProbe(f frame) {
	if p := &l.prober; l.accept != nil {
		l.send(f)
	} else if !p.sent.IsZero() {
		if took := time.Since(p.sent); !p.answers || took < p.roundTrip {
			p.roundTrip = took
		}
		p.answers, p.sent = true, time.Time{}
	}
}

// noteInput ends a quiet period.
func (p *prober) noteInput() {
	if p.asked = (time.Time{}); p.quiet != nil {
		p.heard()
		p.quiet, p.heard = nil, nil
	}
}
