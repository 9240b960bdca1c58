package sim

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/node"
	"github.com/redoubtdb/redoubt/test/bubble"
)

func primary(t *testing.T, s *Shard, after int64) (*Node, int64) {
	t.Helper()
	n, epoch, err := s.AwaitPrimary(t.Context(), after)
	if err != nil {
		t.Fatal(err)
	}
	return n, epoch
}

// After a crash, the next primary has the data and serves as soon as the lease has expired.
func TestFailoverTakesOneLease(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		s := Start(t, Options{})
		old, epoch := primary(t, s, 0)
		if _, err := old.Do(t.Context(), "SET", "k", "v"); err != nil {
			t.Fatal(err)
		}
		old.Kill()
		time.Sleep(etcdfence.DefaultLeaseTTL + 50*time.Millisecond)
		killed := time.Now()
		next, _ := primary(t, s, epoch)
		if late := time.Since(killed); late > 10*time.Millisecond {
			t.Errorf("the next primary is %v late", late)
		}
		if got, err := next.Do(t.Context(), "GET", "k"); got != "v" {
			t.Errorf("got %v, %v", got, err)
		}
	})
}

type countingNetwork struct {
	node.Network
	dials *atomic.Int64
}

func (n countingNetwork) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	n.dials.Add(1)
	return n.Network.DialContext(ctx, network, address)
}

// retryCounter is a log that counts a relay's failed attempts.
type retryCounter struct{ atomic.Int64 }

func (c *retryCounter) Write(line []byte) (int, error) {
	c.Add(int64(bytes.Count(line, []byte("does not take a client"))))
	return len(line), nil
}

// While etcd is unavailable, replicas keep the deposed primary as their target. A client that waits at a
// primary port must not keep both nodes busy with attempts or TLS handshakes.
func TestRelayBacksOffFromDeposedPrimary(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		var dials atomic.Int64
		var retries retryCounter
		s := Start(t, Options{Nodes: 2, Configure: func(c *node.Config) {
			c.Network = countingNetwork{c.Network, &dials}
			c.Logger = slog.New(slog.NewMultiHandler(c.Logger.Handler(), slog.NewTextHandler(&retries, &slog.HandlerOptions{Level: slog.LevelDebug})))
		}})
		replica := s.Nodes[0]
		if replica.Is(node.RolePrimary) {
			replica = s.Nodes[1]
		}
		time.Sleep(time.Second) // the nodes learn each other's keys
		s.Etcd.Stop()
		time.Sleep(2 * etcdfence.DefaultLeaseTTL)

		dials.Store(0)
		c, err := s.Admin.Network.DialContext(t.Context(), "tcp", replica.PrimaryAddr)
		if err != nil {
			t.Fatal(err)
		}
		io.WriteString(c, "PING\r\n")
		reply, err := io.ReadAll(c)
		if err != nil || len(reply) == 0 || reply[0] != '-' {
			t.Errorf("the client got %q, %v", reply, err)
		}
		if n := retries.Load(); n < 15 || n > 50 {
			t.Errorf("%d attempts at the deposed primary while one client waited", n)
		}
		if n := dials.Load(); n > 2 { // the attempts share a link, and so does the stream of messages
			t.Errorf("%d connections to the deposed primary while one client waited", n)
		}
	})
}
