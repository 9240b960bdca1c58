package relay

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/redoubtdb/redoubt/internal/mem/iobuf"
	"github.com/redoubtdb/redoubt/internal/net/tlsconn"
	"github.com/redoubtdb/redoubt/relay/channel"
	"github.com/redoubtdb/redoubt/relay/resume"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// scripted is a client and its relay. The test plays the primaries.
type scripted struct {
	t       *testing.T
	client  net.Conn
	relay   *Relay
	metrics *prometheus.Registry
	links   chan *primaryLink
	older   atomic.Bool   // the primary does not resume
	vacant  atomic.Bool   // there is no primary
	finding chan struct{} // closed when the relay waits for one
}

// primaryLink is a primary's end of a link. Read returns the client's bytes.
type primaryLink struct {
	*tls.Conn
	hello    channel.Passed
	requests channel.Requests
}

func (l *primaryLink) Read(b []byte) (int, error) {
	n, err := l.Conn.Read(b)
	n, malformed := l.requests.Decode(b[:n])
	if malformed != nil {
		return 0, malformed
	}
	return n, err
}

func (l *primaryLink) crash() { l.NetConn().Close() }

func confirm(in int, replies string) string {
	return string(channel.AppendConfirm(nil, uint64(in), []byte(replies)))
}
func unconfirmed(replies string) string { return string(channel.AppendReplies(nil, []byte(replies))) }
func token(text string) string          { return string(channel.AppendToken(nil, []byte(text))) }

// eachResumable runs a test on a connection whose first request "a" was answered with "A", under the token "first".
func eachResumable(t *testing.T, test func(*testing.T, *scripted, *primaryLink)) {
	for _, way := range []struct{ tls, loops bool }{{false, true}, {true, true}, {false, false}} {
		t.Run(fmt.Sprintf("%+v", way), func(t *testing.T) {
			s, l := answered(t, way.tls, way.loops)
			test(t, s, l)
			must(t, s.relay.Close())
			if left := s.relay.cfg.Resumptions.shared.Load(); left != 0 {
				t.Errorf("%d bytes of the budget were not returned", left)
			}
		})
	}
}

func answered(t *testing.T, overTLS, loops bool) (*scripted, *primaryLink) {
	s := script(t, overTLS, loops)
	send(t, s.client, "a")
	l := s.next()
	send(t, l, token("first")+confirm(0, ""))
	receive(t, l, "a")
	send(t, l, confirm(1, "A"))
	receive(t, s.client, "A")
	return s, l
}

func script(t *testing.T, overTLS, loops bool, changes ...func(*Config)) *scripted {
	id, err := channel.NewIdentity()
	must(t, err)
	config := id.Accepting(func(string) bool { return true })
	ln, err := tls.Listen("tcp", "127.0.0.1:0", config)
	must(t, err)
	t.Cleanup(func() { ln.Close() })
	s := &scripted{t: t, metrics: prometheus.NewRegistry(), links: make(chan *primaryLink, 16), finding: make(chan struct{})}
	go s.accept(ln)
	s.relay = start(t, func(c *Config) {
		c.Find = func(ctx context.Context) (Target, error) {
			if s.vacant.Load() {
				close(s.finding)
				return Target{}, goesOn(ctx)
			}
			return Target{Addr: ln.Addr().String(), Key: id.Key(), Over: goesOn}, nil
		}
		c.NoLoops, c.slack = !loops, time.Minute
		c.FindToResume, c.Resumptions = c.Find, NewResumptions(s.metrics)
		c.Handshake = func(nc net.Conn) (net.Conn, error) {
			conn := tlsconn.New(nc, config, tlsconn.NewSlots())
			return conn, conn.Agree(time.Minute, nil)
		}
		for _, change := range changes {
			change(c)
		}
	})
	socket, err := net.Dial("tcp", s.relay.Addr())
	must(t, err)
	t.Cleanup(func() { socket.Close() })
	must(t, socket.SetDeadline(time.Now().Add(testenv.Patience)))
	if s.client = socket; overTLS {
		s.client = tls.Client(socket, config)
	}
	return s
}

func (s *scripted) accept(ln net.Listener) {
	for {
		nc, err := ln.Accept()
		if err != nil {
			return
		}
		l := &primaryLink{Conn: nc.(*tls.Conn)}
		answer := func(nc net.Conn) error {
			if l.hello.Login != nil {
				return channel.AnswerLoggedIn(nc, true)
			}
			return channel.AnswerResumable(nc)
		}
		if s.older.Load() {
			answer = func(nc net.Conn) error { return channel.Answer(nc, "") }
		}
		l.hello, err = channel.Receive(nc)
		if errors.Join(err, answer(nc), nc.SetDeadline(time.Now().Add(testenv.Patience))) == nil {
			s.links <- l
		}
	}
}

func (s *scripted) next() *primaryLink {
	s.t.Helper()
	select {
	case l := <-s.links:
		s.t.Cleanup(l.crash)
		return l
	case <-time.After(testenv.Patience):
		s.t.Fatal("the relay has not connected")
		return nil
	}
}

// resumed returns the next link, whose request must read "token {in out} sent".
func (s *scripted) resumed(want string) *primaryLink {
	s.t.Helper()
	l := s.next()
	if r := l.hello.Resume; r == nil || fmt.Sprintf("%s %v %d", r.Token, r.At, r.Sent) != want {
		s.t.Fatalf("the relay resumes with %+v, want %s", r, want)
	}
	return l
}

// closed requires that the client is closed without another byte, and that the metric has exactly these reasons.
func (s *scripted) closed(want ...resume.Reason) {
	s.t.Helper()
	if b, err := io.ReadAll(s.client); len(b) > 0 || err != nil {
		s.t.Errorf("the client got %q, %v", b, err)
	}
	families, err := s.metrics.Gather()
	must(s.t, err)
	var got []resume.Reason
	for _, f := range families {
		for _, m := range f.GetMetric() {
			if f.GetName() == "redoubt_forwarded_closed_total" && m.GetCounter().GetValue() > 0 {
				got = append(got, resume.Reason(m.GetLabel()[0].GetValue()))
			}
		}
	}
	if !slices.Equal(got, want) {
		s.t.Errorf("closed for %v, want %v", got, want)
	}
}

func TestResumptionThroughRepeatedCrashes(t *testing.T) {
	eachResumable(t, func(t *testing.T, s *scripted, l *primaryLink) {
		send(t, s.client, "bc")
		receive(t, l, "bc")
		send(t, l, unconfirmed("B1")+token("unconfirmed")+confirm(2, "B2")[:14])
		receive(t, s.client, "B1")
		l.crash()
		l = s.resumed("first {1 1} 3")
		send(t, s.client, "d")
		l.crash()

		l = s.resumed("first {1 1} 3")
		send(t, l, token("second")+confirm(2, "B1B2"))
		receive(t, s.client, "B2")
		if receive(t, l, "cd"); l.requests.Acked() != 5 {
			t.Errorf("acknowledged %d", l.requests.Acked())
		}
		l.crash()
		send(t, s.resumed("second {2 5} 4"), confirm(4, "CD")+string(channel.AppendEnd(nil, resume.Ended)))
		receive(t, s.client, "CD")
		s.closed()
	})
}

func TestIdleConnectionAcknowledgesWhenAsked(t *testing.T) {
	eachResumable(t, func(t *testing.T, s *scripted, l *primaryLink) {
		send(t, l, confirm(1, ""))
		for buf := make([]byte, 64); l.requests.Acked() != 1; {
			if n, err := l.Read(buf); n > 0 || err != nil {
				t.Fatalf("the node got %q, %v", buf[:n], err)
			}
		}
	})
}

func TestAcknowledgementsSplitNoRequest(t *testing.T) {
	eachResumable(t, func(t *testing.T, s *scripted, l *primaryLink) {
		defer fill(t, s.client, flood())()
		for part := range slices.Chunk(flood(), 100_000) {
			send(t, l, confirm(1, "p")+confirm(1, ""))
			receive(t, s.client, "p")
			receive(t, l, string(part))
		}
	})
}

func TestFramesArriveInPiecesOfAnySize(t *testing.T) {
	iobuf.Poison()
	frames := unconfirmed("one ") + token("t") + unconfirmed("two ") + unconfirmed("three")
	for size := 1; size <= len(frames); size++ {
		s, l := &resumable{r: &Relay{cfg: Config{Resumptions: NewResumptions(nil)}}}, &leg{}
		var got []byte
		for b := range slices.Chunk([]byte(frames), size) {
			got = append(got, s.receive(l, b)...)
		}
		if string(got) != "one two three" || l.partial != nil || l.closing != "" {
			t.Errorf("pieces of %d bytes: got %q, kept %q, closed for %q", size, got, l.partial, l.closing)
		}
	}
}

func TestConnectionsInDoubtAreClosed(t *testing.T) {
	for why, cause := range map[resume.Reason]func(*testing.T, *scripted, *primaryLink){
		resume.SessionState: func(t *testing.T, _ *scripted, l *primaryLink) {
			send(t, l, string(channel.AppendPin(nil, resume.SessionState)))
			l.crash()
		},
		resume.OldFormat: func(t *testing.T, s *scripted, l *primaryLink) {
			send(t, s.client, "b")
			receive(t, l, "b")
			s.older.Store(true)
			l.crash()
			if b, _ := io.ReadAll(s.next().Conn); len(b) > 0 {
				t.Errorf("an older node was sent %q", b)
			}
		},
		resume.Expired: func(t *testing.T, s *scripted, l *primaryLink) {
			l.crash()
			send(t, s.next(), string(channel.AppendEnd(nil, resume.Expired)))
		},
		resume.ReplyChanged: func(t *testing.T, s *scripted, l *primaryLink) {
			send(t, l, unconfirmed("old"))
			receive(t, s.client, "old")
			l.crash()
			send(t, s.next(), confirm(1, "")+unconfirmed("n"))
		},
		resume.TooLarge: func(t *testing.T, s *scripted, l *primaryLink) {
			defer fill(t, s.client, flood()[:maxKept+1])()
			receive(t, l, string(flood()[:maxKept+1]))
			l.crash()
		},
		resume.ClientGone: func(t *testing.T, s *scripted, l *primaryLink) {
			s.vacant.Store(true)
			l.crash()
			<-s.finding
			must(t, s.client.(interface{ CloseWrite() error }).CloseWrite())
		},
		resume.Protocol: func(t *testing.T, _ *scripted, l *primaryLink) { send(t, l, confirm(2, "unasked")) },
	} {
		t.Run(string(why), func(t *testing.T) {
			eachResumable(t, func(t *testing.T, s *scripted, l *primaryLink) {
				cause(t, s, l)
				s.closed(why)
			})
		})
	}
}

// Both directions exceed the limits and the sockets' buffers.
func TestResumableAgainAfterAnOverflow(t *testing.T) {
	eachResumable(t, func(t *testing.T, s *scripted, l *primaryLink) {
		data := string(flood())
		wait := fill(t, s.client, flood())
		receive(t, l, data)
		wait()
		wait = fill(t, l, []byte(confirm(1+len(data), data)))
		receive(t, s.client, data)
		wait()
		if kept := s.relay.cfg.Resumptions.shared.Load(); kept != 0 {
			t.Errorf("an idle connection keeps %d bytes", kept)
		}
		l.crash()
		s.resumed(fmt.Sprintf("first {%d %[1]d} %[1]d", 1+len(data)))
	})
}

func TestConnectionsShareOneBudget(t *testing.T) {
	budget, total := NewResumptions(nil), 0
	for range 2 * sharedMemory / maxKept {
		var l resume.Ledger
		l.Request(flood()[:maxKept])
		budget.charge(&l, new(share))
		total += l.Kept()
	}
	if total != sharedMemory {
		t.Errorf("%d bytes are kept, want %d", total, sharedMemory)
	}
	budget.shared.Store(sharedMemory)
	var small resume.Ledger
	small.Request(flood()[:ownMemory/2])
	if budget.charge(&small, new(share)); small.Kept() == 0 {
		t.Error("large requests have displaced a small one")
	}
}

func TestCrashDuringAPlannedMove(t *testing.T) {
	eachResumable(t, func(t *testing.T, s *scripted, l *primaryLink) {
		send(t, s.client, "bc")
		receive(t, l, "bc")
		send(t, l, "\x01\x00\x00\x00\x02{}")
		_, err := io.ReadAll(l)
		must(t, err)
		send(t, l, "\x02\x00\x00\x00\x01b") // half of the rest
		l.crash()
		l = s.resumed("first {1 1} 3")
		send(t, l, confirm(1, ""))
		send(t, s.client, "d")
		receive(t, l, "bcd")

		must(t, channel.MoveOnResumable(l.Conn, &l.requests, []byte(`{"db":3}`), []byte("bcd"), 100, time.Minute))
		s.next().crash() // before the connection has its new identity
		if l = s.next(); l.hello.Resume != nil || string(l.hello.State) != `{"db":3}` {
			t.Fatalf("after the move: %+v", l.hello)
		}
		send(t, l, confirm(0, ""))
		receive(t, l, "bcd")
	})
}

// The next primary would send the client a reply that it already has.
func TestNoMoveBeforeRepliesAreRepeated(t *testing.T) {
	eachResumable(t, func(t *testing.T, s *scripted, l *primaryLink) {
		send(t, s.client, "b")
		receive(t, l, "b")
		send(t, l, unconfirmed("B"))
		receive(t, s.client, "B")
		l.crash()
		l = s.next()
		send(t, l, confirm(1, ""))
		_ = channel.MoveOnResumable(l.Conn, &l.requests, []byte(`{}`), nil, 100, time.Minute) // the relay hangs up
		s.resumed("first {1 1} 2")
	})
}

func TestDrainedConnectionIsNotResumed(t *testing.T) {
	eachResumable(t, func(t *testing.T, s *scripted, _ *primaryLink) {
		ctx, cancel := context.WithTimeout(t.Context(), testenv.Patience)
		defer cancel()
		must(t, s.relay.Drain(ctx))
		s.closed()
	})
}
