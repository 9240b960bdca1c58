package mux

import (
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redoubtdb/redoubt/test/bubble"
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
		expect := func(when string, bytesPerMilli, want int) {
			const total, part = 4 * maxWindow, 16 << 10
			go toLarge.Write(make([]byte, total))
			b := make([]byte, part)
			for range total / part {
				time.Sleep(part * time.Millisecond / time.Duration(bytesPerMilli))
				_, err := io.ReadFull(large, b)
				must(t, err)
			}
			synctest.Wait()
			if got := large.state.window.size; got < want*99/100 || got > want*101/100 {
				t.Errorf("%s, the window has %d bytes, want %d", when, got, want)
			}
		}
		large.Quiet() // measures the round trip
		expect("alone", 100_000, maxWindow)
		_, err := toSmall.Write([]byte("x"))
		must(t, err)
		expect("next to another stream", 100_000, minWindow)
		expect("on a fast machine", 1_000_000, 500_000)
		p.dialer.prober.roundTrip = time.Millisecond
		expect("between zones", 100_000, 250_000)
		time.Sleep(2 * sharedFor)
		expect("alone again", 100_000, maxWindow)
	})
}

// On a long link, the window itself limits the rate from which its size is derived.
func TestSharedWindowGrowsOnALongLink(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		const roundTrip = 20 * time.Millisecond
		w, credit := window{size: minWindow}, minWindow
		defer w.resize(minWindow)
		delivered := 0
		for range 30 {
			time.Sleep(roundTrip)
			delivered, credit = credit, 0
			for left := delivered; left > 0; left -= blockingRead {
				if w.consume(min(left, blockingRead)) {
					credit += w.renew(2*roundTrip + sharedDelay)
				}
			}
		}
		if w.size != maxWindow || delivered < maxWindow/2 {
			t.Errorf("a window of %d bytes delivers %d in a round trip", w.size, delivered)
		}
	})
}
