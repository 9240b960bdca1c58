package node

import (
	"crypto/rand"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// lateSegments is an S3 in which each upload of a segment takes the time that delay returns for its number, from 1.
type lateSegments struct {
	next    http.RoundTripper
	delay   func(upload int64) time.Duration
	uploads atomic.Int64
}

func (s *lateSegments) RoundTrip(r *http.Request) (*http.Response, error) {
	if isSegmentPut(r) {
		select {
		case <-time.After(s.delay(s.uploads.Add(1))):
		case <-r.Context().Done():
			return nil, r.Context().Err()
		}
	}
	return s.next.RoundTrip(r)
}

// The log's sizes in these tests are the defaults divided by 128.
const smallHead, smallSegment = 2 << 20, 64 << 10

func startBehind(s simulated, delay func(upload int64) time.Duration) *Node {
	s3 := &lateSegments{delay: delay}
	return s.start(func(c *Config) {
		c.Store, c.HeadLimit, c.SegmentSize, c.MaxBatch = s.storeBehind(s3, &s3.next), smallHead, smallSegment, smallSegment/16
	})
}

// randomSet is a SET, without its last line break, whose value does not compress.
func randomSet(size int) string {
	value := make([]byte, size)
	rand.Read(value)
	return fmt.Sprintf("*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$%d\r\n%s", size, value)
}

// stallOnce delays all uploads that start within d of the one with a number, so that a second upload does not help.
func stallOnce(at int64, d time.Duration) func(int64) time.Duration {
	end := sync.OnceValue(func() time.Time { return time.Now().Add(d) })
	return func(upload int64) time.Duration {
		if upload < at {
			return 100 * time.Millisecond
		}
		return max(time.Until(end()), 0) + 100*time.Millisecond
	}
}

func TestSlowBucketRefusesNothing(t *testing.T) {
	always := func(d time.Duration) func(int64) time.Duration { return func(int64) time.Duration { return d } }
	oneLate := func(upload int64) time.Duration {
		if upload == 4 {
			return time.Minute
		}
		return 100 * time.Millisecond
	}
	for name, c := range map[string]struct {
		delay                   func(int64) time.Duration
		writers, pipeline, size int
		longest                 time.Duration // between two replies
	}{
		"a bulk load and a stall":       {stallOnce(4, 5*time.Second), 1, 800, 4 << 10, 2 * time.Second},
		"a bulk load and a long stall":  {stallOnce(4, 12*time.Second), 1, 800, 4 << 10, 2 * time.Second},
		"a bulk load and slow uploads":  {always(5 * time.Second), 1, 600, 4 << 10, 2 * time.Second},
		"many writers and a stall":      {stallOnce(4, 5*time.Second), 32, 1, 1 << 10, 2 * time.Second},
		"many writers and slow uploads": {always(5 * time.Second), 12, 1, 1 << 10, 2 * time.Second},
		"a crowd and a late upload":     {oneLate, 100, 1, 4 << 10, 3 * time.Second},
		// Their writes do not fit into the head together, so they wait for as long as the bucket takes for one of each.
		"a crowd that outweighs the head": {always(time.Second), 150, 1, 16 << 10, time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T, s simulated) {
				n := startBehind(s, c.delay)
				var sent, refused, late atomic.Int64
				var writing sync.WaitGroup
				for range c.writers {
					client := talk(t, n)
					writing.Go(func() {
						for sent.Add(int64(c.pipeline*c.size)) < smallHead*5/4+int64(c.pipeline*c.size) {
							sets := make([]string, c.pipeline)
							for i := range sets {
								sets[i] = randomSet(c.size)
							}
							writing.Go(func() { client.Send(strings.Join(sets, "\r\n")) })
							for range sets {
								asked := time.Now()
								if client.Line() != "+OK" {
									refused.Add(1)
								}
								if time.Since(asked) >= c.longest {
									late.Add(1)
								}
							}
						}
					})
				}
				writing.Wait()
				if refused.Load() > 0 || late.Load() > 0 {
					t.Errorf("%d writes were refused, and %d waited for %v or longer", refused.Load(), late.Load(), c.longest)
				}
			})
		})
	}
}

// An application that takes a while to fill the head is never throttled in an outage, and can use all the room.
func TestUsualRateIsNotThrottledInAnOutage(t *testing.T) {
	simulate(t, func(t *testing.T, s simulated) {
		n := startBehind(s, func(int64) time.Duration { return time.Hour })
		c := talk(t, n)
		for got := "+OK"; got == "+OK"; {
			time.Sleep(50 * time.Millisecond) // the head lasts for about 20 s
			asked := time.Now()
			c.Send(randomSet(4 << 10))
			got = c.Line()
			if waited := time.Since(asked); waited > 50*time.Millisecond {
				t.Fatalf("%s after %v", got, waited)
			}
		}
		if free := smallHead*7/8 - n.leading.Load().term.HeadBytes(); free > 8<<10 {
			t.Errorf("writes are refused with %d bytes of room", free)
		}
	})
}
