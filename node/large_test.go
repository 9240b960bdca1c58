package node

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/internal/mem/large"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// Large values are sent and read piece by piece: one that is copied or compared in one go would
// stop the node, which is in the same process.

// noise is a megabyte that does not compress.
var noise = func() []byte {
	rng := rand.New(rand.NewPCG(1, 1))
	b := make([]byte, 1<<20)
	for i := range b {
		b[i] = byte(rng.Uint32())
	}
	return b
}()

// setNoise stores size bytes, a multiple of a megabyte, and waits for the reply.
func setNoise(t *testing.T, c *commandtest.Talker, key string, size int) {
	t.Helper()
	sendNoise(t, c, key, size)
	if got := c.Line(); got != "+OK" {
		t.Fatalf("SET of %d bytes: %.200q", size, got)
	}
}

func sendNoise(t *testing.T, c *commandtest.Talker, key string, size int) {
	t.Helper()
	fmt.Fprintf(c.Conn, "*3\r\n$3\r\nSET\r\n$%d\r\n%s\r\n$%d\r\n", len(key), key, size)
	for range size / len(noise) {
		if _, err := c.Conn.Write(noise); err != nil {
			t.Fatalf("SET of %d bytes: %v", size, err)
		}
	}
	fmt.Fprint(c.Conn, "\r\n")
}

// getNoise reads it back.
func getNoise(t *testing.T, c *commandtest.Talker, key string, size int) {
	t.Helper()
	if got, want := c.Ask("GET "+key), fmt.Sprintf("$%d", size); got != want {
		t.Fatalf("GET of %d bytes: %.200q", size, got)
	}
	b := make([]byte, len(noise))
	for at := 0; at < size; at += len(b) {
		if _, err := io.ReadFull(c.R, b); err != nil || !bytes.Equal(b, noise) {
			t.Fatalf("GET of %d bytes: %v, or another value at %d", size, err, at)
		}
	}
	c.Line()
}

// While a write fills the queue for the log, others read, and write once there is room.
func TestReadsPassAFullQueue(t *testing.T) {
	testenv.Extended(t)
	n, kv := heldNode(t, nil)
	other := talk(t, n)
	other.Ask("SET small x")
	kv.close()
	big := talk(t, n)
	sendNoise(t, big, "big", maxQueue)
	testenv.Eventually(t, testenv.Patience, "the write is queued", func(context.Context) error {
		if queued := n.leading.Load().appender.QueuedBytes(); queued <= maxQueue {
			return fmt.Errorf("%d bytes are", queued)
		}
		return nil
	})
	if got := other.Get("GET small"); got != "x" {
		t.Errorf("GET beside a large write: %q", got)
	}
	other.Send("SET small y")
	reader := talk(t, n)
	if got := reader.Get("GET small"); got != "x" {
		t.Errorf("GET beside a write that has no room: %q", got)
	}
	kv.release()
	if got := big.Line(); got != "+OK" {
		t.Errorf("the large write: %q", got)
	}
	if got := other.Line() + reader.Get("GET small"); got != "+OKy" {
		t.Errorf("the small one behind it: %q", got)
	}
}

// Values of hundreds of megabytes, also such as the head of the log could not hold, are written
// and read while others read and the lease goes on.
func TestLargeValues(t *testing.T) {
	testenv.Extended(t)
	var cfg Config
	n := startNode(t, func(c *Config) {
		c.LeaseTTL = 5 * time.Second
		cfg = *c
	})
	replica := runNode(t, func() Config { c := cfg; c.NodeID = "n2"; return c }())

	talk(t, n).Ask("SET small x")
	longest := readBeside(t, n)
	began := time.Now()
	c := talk(t, n)
	c.Conn.SetDeadline(time.Time{})
	sizes := []int{100 << 20, 300 << 20}
	if testing.Short() {
		sizes = []int{70 << 20}
	}
	for _, size := range sizes {
		setNoise(t, c, "big", size)
		getNoise(t, c, "big", size)
	}
	took := time.Since(began)
	t.Logf("took %v, longest GET of somebody else %v", took, longest())
	if terms := n.termsWon.Load(); terms != 1 {
		t.Errorf("%d terms: the lease was lost", terms)
	}
	sameData(t, n, replica)
}

// readBeside reads the key "small" until end is called, which tells the longest wait.
func readBeside(t *testing.T, n *Node) (end func() time.Duration) {
	stop, longest := make(chan struct{}), make(chan time.Duration, 1)
	reader := talk(t, n)
	reader.Conn.SetDeadline(time.Time{})
	go func() {
		most := time.Duration(0)
		defer func() { longest <- most }()
		for {
			select {
			case <-stop:
				return
			case <-time.After(time.Millisecond):
			}
			began := time.Now()
			if got := reader.Get("GET small"); got != "x" {
				t.Errorf("GET beside large values: %q", got)
				return
			}
			most = max(most, time.Since(began))
		}
	}()
	return func() time.Duration {
		close(stop)
		return <-longest
	}
}

// sameData waits until a replica has caught up, and compares.
func sameData(t *testing.T, n, replica *Node) {
	t.Helper()
	testenv.Eventually(t, testenv.Patience, "the replica has it", func(context.Context) error {
		if replica.engine.AppliedSeq() < n.leading.Load().appender.Committed() {
			return errors.New("not yet")
		}
		return nil
	})
	digest := func(n *Node) any {
		n.engine.Lock()
		defer n.engine.Unlock()
		return n.engine.Keyspace().Digest()
	}
	if digest(n) != digest(replica) {
		t.Error("the replica has other data")
	}
}

// One large element of each type is written, dumped, restored and read. With -v and
// REDOUBT_TEST_LARGE_MB=500 it tells how long that holds up others.
func TestLargeElements(t *testing.T) {
	testenv.Extended(t)
	mb, err := strconv.Atoi(os.Getenv("REDOUBT_TEST_LARGE_MB"))
	if err != nil {
		mb = 2
	}
	n, replica := relayed(t, nil)
	c := talk(t, n)
	c.Conn.SetDeadline(time.Time{})
	c.Ask("SET small x")
	element := large.Make(0, mb<<20)
	for range mb {
		element = append(element, noise...)
	}
	// ask sends a request with arg for "%", and returns the large string of the reply.
	ask := func(request string, arg []byte) (found []byte) {
		longest := readBeside(t, n)
		defer func() { t.Logf("%-16s longest GET of somebody else: %d ms", request, longest().Milliseconds()) }()
		words := bytesOf(strings.Fields(request))
		fmt.Fprintf(c.Conn, "*%d\r\n", len(words))
		for _, w := range words {
			if string(w) == "%" {
				w = arg
			}
			fmt.Fprintf(c.Conn, "$%d\r\n", len(w))
			c.Conn.Write(w)
			fmt.Fprint(c.Conn, "\r\n")
		}
		c.Send("PING")
		for line := c.Line(); line != "+PONG"; line = c.Line() {
			if strings.HasPrefix(line, "-") {
				t.Fatalf("%s: %s", request, line)
			}
			if size, _ := strconv.Atoi(strings.TrimPrefix(line, "$")); size >= large.From {
				found = large.Make(size, size)
				if _, err := io.ReadFull(c.R, found); err != nil {
					t.Fatal(err)
				}
			}
		}
		return found
	}
	for _, kind := range [][2]string{
		{"SET a %", "GET b"}, {"RPUSH a %", "LPOP b"}, {"HSET a f %", "HGETALL b"},
		{"SADD a %", "SPOP b"}, {"ZADD a 1 %", "ZRANGE b 0 -1"}, {"XADD a * f %", "XRANGE b - +"},
	} {
		ask(kind[0], element)
		ask("RESTORE b 0 %", ask("DUMP a", nil))
		if !bytes.Equal(ask(kind[1], nil), element) {
			t.Errorf("%s: another element has come back", kind[1])
		}
		sameData(t, n, replica)
		c.Ask("DEL a b")
	}
}
