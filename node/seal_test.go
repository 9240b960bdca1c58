package node

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/internal/test/testenv"
)

// slowSegments is an S3 that takes its time for each segment, or for ever.
type slowSegments struct {
	http.Transport
	hangs atomic.Bool
}

func (s *slowSegments) RoundTrip(r *http.Request) (*http.Response, error) {
	if isSegmentPut(r) {
		took := time.After(100 * time.Millisecond)
		if s.hangs.Load() {
			took = nil
		}
		select {
		case <-took:
		case <-r.Context().Done():
			return nil, r.Context().Err()
		}
	}
	return s.Transport.RoundTrip(r)
}

// Who writes faster than S3 takes it is slowed. Writes are refused only when S3 stands still.
func TestWritesWaitForTheSealer(t *testing.T) {
	const headLimit, size = 1 << 20, 32 << 10
	s3 := &slowSegments{}
	t.Cleanup(s3.CloseIdleConnections)
	n := startNode(t, func(c *Config) { c.Store, c.HeadLimit, c.SegmentSize = testStoreBy(t, s3), headLimit, 128<<10 })
	c, value := talk(t, n), make([]byte, size)
	// In one pipeline, so that the queue alone is more than the head takes.
	write := func(bytes int) (refusal string, stalled bool) {
		var all strings.Builder
		for range bytes / size {
			rand.Read(value)
			fmt.Fprintf(&all, "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$%d\r\n%s\r\n", size, value)
		}
		last := time.Now()
		c.Send(all.String() + "PING")
		for range bytes / size {
			if got := c.Line(); got != "+OK" {
				refusal = got
			}
			stalled, last = stalled || time.Since(last) > time.Second, time.Now()
		}
		if got := c.Line(); got != "+PONG" {
			t.Fatalf("PING: %s", got)
		}
		return refusal, stalled
	}
	refusal, stalled := write(3 * headLimit)
	// A machine that stalls is an S3 that stands still.
	for try := 0; refusal != "" && stalled && try < 5; try++ {
		if err := n.leading.Load().sealer.SealNow(t.Context()); err != nil {
			t.Fatal(err)
		}
		refusal, stalled = write(3 * headLimit)
	}
	if refusal != "" {
		t.Fatalf("while S3 works: %s", refusal)
	}
	s3.hangs.Store(true)
	if refusal, _ := write(2 * headLimit); !strings.HasPrefix(refusal, "-LOGFULL ") {
		t.Errorf("while S3 stands still: %q", refusal)
	}
}

// gatedSegments is an S3 that takes a segment for each token.
type gatedSegments struct {
	http.Transport
	tokens chan struct{}
}

func (s *gatedSegments) RoundTrip(r *http.Request) (*http.Response, error) {
	if isSegmentPut(r) {
		select {
		case <-s.tokens:
		case <-r.Context().Done():
			return nil, r.Context().Err()
		}
	}
	return s.Transport.RoundTrip(r)
}

// After an outage writes go on with the first segment, not only when a quarter of the head is sealed.
func TestWritesGoOnWhileAFullHeadShrinks(t *testing.T) {
	const headLimit, size = 1 << 20, 4 << 10
	s3 := &gatedSegments{tokens: make(chan struct{}, 1)}
	t.Cleanup(s3.CloseIdleConnections)
	n := startNode(t, func(c *Config) {
		c.Store, c.HeadLimit, c.SegmentSize, c.SegmentAge = testStoreBy(t, s3), headLimit, 64<<10, time.Hour
	})
	t.Cleanup(func() { close(s3.tokens) })
	c, value := talk(t, n), make([]byte, size)
	set := func() string {
		rand.Read(value)
		c.Send(fmt.Sprintf("*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$%d\r\n%s", size, value))
		return c.Line()
	}
	for got := set(); !strings.HasPrefix(got, "-LOGFULL "); got = set() {
		if got != "+OK" {
			t.Fatal(got)
		}
	}
	p := n.leading.Load()
	s3.tokens <- struct{}{}
	testenv.Eventually(t, time.Minute, "a segment is sealed", func(context.Context) error {
		if p.sealer.Stats().Segments == 0 {
			return errors.New("none yet")
		}
		return nil
	})
	if used := p.term.HeadBytes(); used <= headLimit*3/4 || p.Full() {
		t.Fatalf("with %d bytes in the head, writes wait: %v", used, p.Full())
	}
	// They get half of the segment.
	for sent := 0; p.sealer.Allowance() > 0; sent += size {
		if got := set(); got != "+OK" || sent > 48<<10 {
			t.Fatalf("after %d bytes: %s, and %d more are allowed", sent, got, p.sealer.Allowance())
		}
	}
}

func isSegmentPut(r *http.Request) bool {
	return r.Method == http.MethodPut && strings.HasSuffix(r.URL.Path, ".seg")
}
