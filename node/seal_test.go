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

	"github.com/redoubtdb/redoubt/test/testenv"
)

// slowSegments is an S3 that takes its time for each segment, or for ever.
type slowSegments struct {
	next  http.RoundTripper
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
	return s.next.RoundTrip(r)
}

// Writes are throttled when they outpace uploads to S3, and refused only when S3 stalls for long.
func TestWritesWaitForTheSealer(t *testing.T) {
	simulate(t, func(t *testing.T, s simulated) {
		const headLimit, size = 1 << 20, 32 << 10
		s3 := &slowSegments{}
		n := s.start(func(c *Config) { c.Store, c.HeadLimit, c.SegmentSize = s.storeBehind(s3, &s3.next), headLimit, 128<<10 })
		c, value := talk(t, n), make([]byte, size)
		// In one pipeline, so that the queue alone is more than the head takes.
		write := func(bytes int) (refusal string) {
			var all strings.Builder
			for range bytes / size {
				rand.Read(value)
				fmt.Fprintf(&all, "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$%d\r\n%s\r\n", size, value)
			}
			c.Send(all.String() + "PING")
			for range bytes / size {
				if got := c.Line(); got != "+OK" {
					refusal = got
				}
			}
			if got := c.Line(); got != "+PONG" {
				t.Fatalf("PING: %s", got)
			}
			return refusal
		}
		if refusal := write(3 * headLimit); refusal != "" {
			t.Fatalf("while S3 works: %s", refusal)
		}
		s3.hangs.Store(true)
		if refusal := write(2 * headLimit); !strings.HasPrefix(refusal, "-LOGFULL ") {
			t.Errorf("while S3 stalls: %q", refusal)
		}
	})
}

// gatedSegments is an S3 that takes a segment for each token.
type gatedSegments struct {
	next   http.RoundTripper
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
	return s.next.RoundTrip(r)
}

// After an outage writes go on with the first segment, not only when a quarter of the head is sealed.
func TestWritesGoOnWhileAFullHeadShrinks(t *testing.T) {
	simulate(t, func(t *testing.T, s simulated) {
		const headLimit, size = 1 << 20, 4 << 10
		s3 := &gatedSegments{tokens: make(chan struct{}, 1)}
		n := s.start(func(c *Config) {
			c.Store, c.HeadLimit, c.SegmentSize, c.SegmentAge = s.storeBehind(s3, &s3.next), headLimit, 64<<10, time.Hour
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
		testenv.Eventually(t, testenv.Patience, "a segment is sealed", func(context.Context) error {
			if p.sealer.Stats().Segments == 0 {
				return errors.New("none yet")
			}
			return nil
		})
		if used := p.term.HeadBytes(); used <= headLimit*3/4 || writesWait(p) {
			t.Fatalf("with %d bytes in the head, writes wait: %v", used, writesWait(p))
		}
		// They get half of the segment.
		for sent := 0; p.sealer.Allowance() > 0; sent += size {
			if got := set(); got != "+OK" || sent > 48<<10 {
				t.Fatalf("after %d bytes: %s, and %d more are allowed", sent, got, p.sealer.Allowance())
			}
		}
	})
}

func isSegmentPut(r *http.Request) bool {
	return r.Method == http.MethodPut && strings.HasSuffix(r.URL.Path, ".seg")
}

func TestSegmentsGrowUnderABacklog(t *testing.T) {
	simulate(t, func(t *testing.T, s simulated) {
		const segmentSize, size = 64 << 10, 32 << 10
		s3 := &slowSegments{}
		n := s.start(func(c *Config) { c.Store, c.HeadLimit, c.SegmentSize = s.storeBehind(s3, &s3.next), 4<<20, segmentSize })
		c, value := talk(t, n), make([]byte, size)
		for range 32 {
			rand.Read(value)
			c.Send(fmt.Sprintf("*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$%d\r\n%s", size, value))
			if got := c.Line(); got != "+OK" {
				t.Fatal(got)
			}
		}
		sealer := n.leading.Load().sealer
		if err := sealer.SealNow(t.Context()); err != nil {
			t.Fatal(err)
		}
		if st := sealer.Stats(); st.Uploaded/st.Segments < 2*segmentSize {
			t.Errorf("%d bytes are in %d segments", st.Uploaded, st.Segments)
		}
	})
}

func TestMaxSegmentSize(t *testing.T) {
	const mib = 1 << 20
	for name, c := range map[string]struct{ headLimit, memory, want int64 }{
		"a large node": {256 * mib, 4096 * mib, 32 * mib},
		"a small node": {256 * mib, 256 * mib, 8 * mib},
		"a small head": {40 * mib, 4096 * mib, 5 * mib},
	} {
		if got := maxSegmentSize(c.headLimit, c.memory); got != c.want {
			t.Errorf("%s: %d, want %d", name, got, c.want)
		}
	}
}
