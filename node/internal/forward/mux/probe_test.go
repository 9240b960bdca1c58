package mux

import (
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redoubtdb/redoubt/internal/test/bubble"
)

func TestQuietEndsWithAProbe(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		s, _ := overPipe(t).open()
		for range 3 {
			if synctest.Wait(); s.Quiet() != nil {
				t.Fatal("a new link is quiet")
			}
		}
		time.Sleep(2 * quietAfter)
		quiet := s.Quiet()
		if synctest.Wait(); quiet == nil || quiet.Err() == nil || s.Quiet() != nil {
			t.Errorf("after an unanswered request and a probe: %v", quiet)
		}
	})
}

// Requests would wait for its next heartbeat.
func TestOlderPeerIsNeverQuiet(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		near, far := net.Pipe()
		go io.Copy(io.Discard, far)
		l := New(near, nil, nil)
		run(t, l)
		s := open(t, l)
		for range 4 {
			if time.Sleep(time.Second); s.Quiet() != nil {
				t.Fatal("it is quiet")
			}
		}
	})
}

func TestKeepAlive(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		p := overPipe(t)
		s, _ := p.open()
		s.Close()
		for _, on := range []bool{true, false} {
			p.dialer.KeepAlive(on)
			if time.Sleep(time.Minute); p.dialer.Usable() != on {
				t.Errorf("with KeepAlive(%v), usable is %v", on, !on)
			}
		}
	})
}

func TestLargeRepliesYieldToOthers(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		p := overPipe(t)
		large, toLarge := p.open()
		_, toSmall := p.open()
		go io.Copy(io.Discard, large)
		expect := func(when string, want int) {
			_, err := toLarge.Write(make([]byte, 4*maxWindow))
			must(t, err)
			if synctest.Wait(); large.state.window.size != want {
				t.Errorf("%s, the window has %d bytes, want %d", when, large.state.window.size, want)
			}
		}
		large.Quiet() // measures the round trip
		expect("alone", maxWindow)
		_, err := toSmall.Write([]byte("x"))
		must(t, err)
		expect("next to another stream", minWindow)
		p.dialer.prober.roundTrip = time.Millisecond
		expect("between zones", 256<<10)
		time.Sleep(2 * sharedFor)
		expect("alone again", maxWindow)
	})
}
