package integration

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// startDev runs `redoubt dev` with one node, and returns it and its address.
func startDev(t *testing.T, args ...string) (*cluster.Dev, string) {
	t.Helper()
	dev := cluster.NewSingleNodeDev(t, testenv.Redoubt(t), args...).Start()
	return dev, dev.Addr
}

// resident is a process's resident memory in bytes.
func resident(t *testing.T, p *cluster.Dev) int64 {
	t.Helper()
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/statm", p.PID()))
	must(t, err)
	var size, pages int64
	_, err = fmt.Sscan(string(b), &size, &pages)
	must(t, err)
	return pages * int64(os.Getpagesize())
}

// TestManyIdleConnections: thousands of connections that have talked and fallen
// silent cost little memory each, and everybody else is served.
func TestManyIdleConnections(t *testing.T) {
	dev, addr := startDev(t)
	n := 5000
	var limit syscall.Rlimit
	must(t, syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit))
	if room := int(limit.Cur) - 200; room < n {
		n = room
	}
	before := resident(t, dev)
	for range n {
		c, err := net.Dial("tcp", addr)
		must(t, err)
		defer c.Close()
		must(t, c.SetDeadline(time.Now().Add(testenv.Patience)))
		_, err = io.WriteString(c, "PING\r\n")
		must(t, err)
		b := make([]byte, 7)
		if _, err := io.ReadFull(c, b); err != nil || string(b) != "+PONG\r\n" {
			t.Fatalf("%q, %v", b, err)
		}
	}
	each := (resident(t, dev) - before) / int64(n)
	t.Logf("%d idle connections take %d bytes each", n, each)
	if testenv.Measuring() && each > 6<<10 { // a goroutine each would take more
		t.Errorf("%d bytes for an idle connection", each)
	}
	db := dial(addr)
	defer db.Close()
	must(t, db.Set(t.Context(), "k", "v", 0).Err())
}

// TestSlowReader: a client that asks for much and reads nothing holds a bounded
// amount of the server's memory, is cut when client-output-buffer-limit says so,
// and nobody else waits for it.
func TestSlowReader(t *testing.T) {
	t.Parallel()
	dev, addr := startDev(t)
	db := dial(addr)
	defer db.Close()
	ctx := t.Context()
	const size = 1 << 20
	must(t, db.Set(ctx, "big", strings.Repeat("x", size), 0).Err())
	ask := func(replies int) net.Conn {
		c, err := net.Dial("tcp", addr)
		must(t, err)
		t.Cleanup(func() { c.Close() })
		_, err = io.WriteString(c, strings.Repeat("GET big\r\n", replies))
		must(t, err)
		return c
	}
	// As in Redis, replies are kept up to the limit. They are weighed when it is reached, and not on the way there.
	must(t, db.ConfigSet(ctx, "client-output-buffer-limit", "normal 48mb 0 0").Err())
	before := resident(t, dev)
	ask(2000)
	testenv.Eventually(t, testenv.Patience, "the client to be cut", func(ctx context.Context) error {
		in, err := infoOf(ctx, db)
		if err == nil && in.number("client_output_buffer_limit_disconnections") != 1 {
			err = errors.New("it is not")
		}
		return err
	})
	if grown := resident(t, dev) - before; grown > 200<<20 {
		t.Errorf("a client that does not read made the server grow by %d bytes", grown)
	}
	// Within the limit, and far beyond the sockets' buffers, it is served as soon as it reads.
	must(t, db.ConfigSet(ctx, "client-output-buffer-limit", "normal 128mb 0 0").Err())
	slow := ask(100)
	for range 200 {
		must(t, db.Set(ctx, "small", "v", 0).Err())
	}
	must(t, slow.SetDeadline(time.Now().Add(testenv.Patience)))
	if n, err := io.CopyN(io.Discard, slow, 100*size); err != nil {
		t.Errorf("after %d bytes: %v", n, err)
	}

	must(t, db.ConfigSet(ctx, "client-output-buffer-limit", "normal 512kb 0 0").Err())
	cut := ask(2000)
	must(t, cut.SetDeadline(time.Now().Add(testenv.Patience)))
	n, err := io.Copy(io.Discard, bufio.NewReader(cut))
	if n >= 2000*size || err != nil && !errors.Is(err, syscall.ECONNRESET) {
		t.Errorf("past its output limit the client was sent %d bytes and then %v", n, err)
	}
	testenv.Eventually(t, testenv.Patience, "others to be served", func(ctx context.Context) error {
		return db.Ping(ctx).Err()
	})
}
