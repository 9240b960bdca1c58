package relay

import (
	"net"
	"slices"
	"testing"

	"github.com/redoubtdb/redoubt/internal/net/poller"
)

// talker is a connection that always has so many bytes to read.
type talker int

func (n talker) ReadNow(b []byte) (int, error) { return min(int(n), len(b)), nil }
func (talker) WriteNow(b []byte) (int, error)  { return len(b), nil }
func (talker) CloseWrite() error               { return nil }
func (talker) Close()                          {}

// The node must get the first requests of a turn while the relay is still reading the others.
func TestLinksAreWrittenDuringALongTurn(t *testing.T) {
	for name, c := range map[string]struct {
		conns, bytes int
		shared       bool
		want         []int // connections served before each write
	}{
		"few clients":                  {conns: 22, bytes: 30},
		"many clients":                 {conns: 50, bytes: 30, want: []int{22, 44}},
		"large requests, read in part": {conns: 5, bytes: 1 << 20, want: []int{2, 4}},
		"large replies":                {conns: 3, bytes: 1 << 20, shared: true, want: []int{1, 2}},
	} {
		p, err := poller.New()
		must(t, err)
		var writes []int
		served, due := 0, false
		sink := func([]byte) bool {
			served++
			if !due {
				due = true
				p.Do(func() { writes, due = append(writes, served), false })
			}
			return true
		}
		var ready []*poller.Conn
		for range c.conns {
			conn := poller.Virtual(p, talker(c.bytes), &net.UnixAddr{}, &net.UnixAddr{})
			conn.Adopt(&side{stream: conn, socket: conn, shared: c.shared, sink: sink})
			ready = append(ready, conn)
		}

		serveAll(p, ready, make([]byte, streamBuffer))
		if !slices.Equal(writes, c.want) {
			t.Errorf("%s: written after %v, want %v", name, writes, c.want)
		}
		must(t, p.Release())
	}
}
