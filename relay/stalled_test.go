package relay

import (
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/relay/channel"
	"github.com/redoubtdb/redoubt/relay/mux"
	"github.com/redoubtdb/redoubt/test/bubble"
)

// stalling sends nothing before a time.
type stalling struct {
	net.Conn
	until *progress
}

func (s stalling) Write(b []byte) (int, error) {
	time.Sleep(time.Until(s.until.last()))
	return s.Conn.Write(b)
}

func TestOnlyAStalledLinkIsReplaced(t *testing.T) {
	const second = time.Second
	for name, c := range map[string]struct {
		first, later time.Duration // for how long those connections stall
		resumed      int32
	}{
		"TCP backs off":    {20 * second, 5 * second, 1},
		"a short loss":     {2 * second, 0, 0},
		"a frozen primary": {5*second + silentFor/2, 5 * second, 0},
		"a long script":    {0, 0, 0},
	} {
		bubble.Test(t, func(t *testing.T) {
			var resumed atomic.Int32
			n := startSharedNode(t, func(s *mux.Stream, p channel.Passed) {
				if p.Resume != nil {
					resumed.Add(1)
				}
				greet(s, "")
			})
			_, err := n.connect().Write([]byte("PING\r\n"))
			must(t, err)
			time.Sleep(second / 2)
			n.stalls[0].at.Store(new(time.Now().Add(c.first)))
			n.stalls[1].at.Store(new(time.Now().Add(c.later)))
			for _, wait := range []time.Duration{7 * second, time.Minute} {
				if time.Sleep(wait); resumed.Load() != c.resumed {
					t.Errorf("%s: %d resumptions after %v", name, resumed.Load(), wait)
				}
			}
		})
	}
}
