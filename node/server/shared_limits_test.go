package server

import (
	"errors"
	"io"
	"net"
	"os"
	"runtime"
	"strconv"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// A client that does not read fills its socket and its stream's window. The rest must stay in the node, where the limits
// see it. The relay must then close that client, and the link's other clients must notice nothing.
func TestLimitsCloseOnlyTheStuckStream(t *testing.T) {
	testenv.Extended(t)
	const (
		size  = 60_000 // of a reply; an inline command can carry it
		limit = 512 << 10
		// inTransit is more than the kernel's buffers, a stream's window and a relay's read take together.
		inTransit = 32 << 20
	)
	runtime.GC() // twice empties the pool of batches, whose large buffers would count for the other clients
	runtime.GC()
	value := strings.Repeat("v", size)
	for name, c := range map[string]struct {
		output     OutputLimits
		memory     int64
		subscribes bool

		plain, sidecar bool // as in eachRelay
	}{
		"hard":              {output: OutputLimits{ClassNormal: {Hard: limit}}},
		"soft":              {output: OutputLimits{ClassNormal: {Soft: limit}}, sidecar: true},
		"pubsub":            {output: OutputLimits{ClassPubSub: {Hard: limit}}, subscribes: true},
		"maxmemory-clients": {memory: 4 << 20, plain: true},
	} {
		t.Run(name, func(t *testing.T) {
			s := serveRelayed(t, !c.plain, c.sidecar)
			clients := s.crowd()
			stuck, other := clients[0], clients[1]
			noError(t, stuck.Conn.(*net.TCPConn).SetReadBuffer(256<<10))
			other.Expect([2]string{"SET k " + value, "+OK"})
			s.settings.Output.Store(&c.output)
			s.settings.ClientShare.Store(c.memory)
			if c.subscribes {
				stuck.Get("SUBSCRIBE news")
			}
			original := map[*conn]bool{}
			s.each(func(c *conn) { original[c] = true })
			cuts := func() uint64 { return s.Stats.OutputLimitCuts.Load() + s.Evicted() }

			bound := max(limit, c.memory) + 4*size
			for n := 1; cuts() == 0; n++ { // one reply at a time, so that no batch reaches a limit by itself
				if _, held := s.LargestBuffers(); held > bound || int64(n*size) > bound+inTransit {
					t.Fatalf("the client is still served after %d replies, and the node holds %d bytes for it", n, held)
				}
				if c.subscribes {
					if other.Get("PUBLISH news "+value) == ":0" {
						break
					}
					continue
				}
				// The mark is no write, whose unread reply would protect the client.
				mark := "asked" + strconv.Itoa(n) + "."
				_, _ = io.WriteString(stuck.Conn, "GET k\r\nCLIENT SETNAME "+mark+"\r\n") // it may be closed by now
				for cuts() == 0 && !strings.Contains(other.Get("CLIENT LIST"), mark) {
					continue // until the connection's deadline
				}
			}

			s.awaitClients(len(clients) - 1)
			for _, c := range clients[1:] {
				if c.Get("GET k") != value {
					t.Error("another client got a wrong value")
				}
			}
			if _, err := io.Copy(io.Discard, stuck.R); errors.Is(err, os.ErrDeadlineExceeded) {
				t.Fatal("the relay has not closed the client")
			}
			s.awaitTrue("one client to be counted as closed", func() bool { return cuts() == 1 })
			kept := 0
			s.each(func(c *conn) {
				if original[c] {
					kept++
				}
			})
			if kept != len(clients)-1 {
				t.Errorf("%d of %d other clients have kept their streams", kept, len(clients)-1)
			}
		})
	}
}
