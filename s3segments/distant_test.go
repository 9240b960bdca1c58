package s3segments_test

import (
	"context"
	"crypto/rand"
	"errors"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/test/bubble"
	"github.com/redoubtdb/redoubt/test/sim/fabric"
	"github.com/redoubtdb/redoubt/test/sim/mems3"
	"github.com/redoubtdb/redoubt/test/testenv"
	"github.com/redoubtdb/redoubt/wal"
)

const (
	entryBytes = 500_000
	headLimit  = 256 << 20
)

// distant is a log head and a bucket whose requests take 25 ms plus the time for their bytes, in virtual time. It fails
// the test if the bucket ever has a hole, or lacks a trimmed entry.
type distant struct {
	t       *testing.T
	rate    int64 // bytes a second, for each request
	next    http.RoundTripper
	shard   *s3segments.Shard
	direct  *s3segments.Shard // without delays
	owner   s3segments.Owner
	payload []byte

	// intercept may answer a request in place of the bucket. Nil: it does not.
	intercept func(r *http.Request) error
	// respond may do so with a response. Nil, or a nil result: it does not.
	respond func(r *http.Request) *http.Response

	mu      sync.Mutex
	entries []*wal.Entry
	sealed  wal.Position
}

func inDistantBucket(t *testing.T, rate int64, test func(*testing.T, *distant)) {
	bubble.Test(t, func(t *testing.T) {
		network := fabric.New(1)
		defer network.Close()
		cfg := new(mems3.Server).Config(network.Host("node"), "c")
		d := &distant{t: t, rate: rate, next: cfg.Transport, payload: make([]byte, entryBytes)}
		rand.Read(d.payload)

		d.direct = d.open(cfg)
		cfg.Transport = d
		d.shard = d.open(cfg)
		d.owner = d.direct.NewOwner("a", 1)
		if err := d.direct.PutOwner(t.Context(), d.owner); err != nil {
			t.Fatal(err)
		}

		test(t, d)
		time.Sleep(time.Minute) // for uploads that are aborted in the background
	})
}

func (d *distant) open(cfg s3segments.Config) *s3segments.Shard {
	store, err := s3segments.OpenStore(d.t.Context(), cfg)
	if err != nil {
		d.t.Fatal(err)
	}
	return s3segments.NewShard(store, 0)
}

func (d *distant) RoundTrip(r *http.Request) (*http.Response, error) {
	if d.intercept != nil {
		if err := d.intercept(r); err != nil {
			return nil, err
		}
	}
	if d.respond != nil {
		if resp := d.respond(r); resp != nil {
			return resp, nil
		}
	}
	took := 25*time.Millisecond + time.Duration(r.ContentLength)*time.Second/time.Duration(d.rate)
	if err := backoff.Sleep(r.Context(), took); err != nil {
		return nil, err
	}
	resp, err := d.next.RoundTrip(r)
	if infos := d.segments(); len(infos) > 0 {
		if holes := s3segments.Holes(infos, 1, infos[len(infos)-1].Last); len(holes) > 0 {
			d.t.Errorf("the bucket lacks the entries %v", holes)
		}
	}
	return resp, err
}

func (d *distant) segments() []s3segments.SegmentInfo {
	infos, err := d.direct.List(d.t.Context())
	if err != nil {
		d.t.Error(err)
	}
	return infos
}

func (d *distant) largestSegment() (size int64) {
	for _, info := range d.segments() {
		size = max(size, info.Size)
	}
	return size
}

// commit appends n entries, and returns the log's tail.
func (d *distant) commit(n int) (tail wal.Position) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(d.entries) > 0 {
		tail = d.entries[len(d.entries)-1].Position()
	}
	for range n {
		e := tail.Next(wal.KindEffects, 1, 0, d.payload)
		d.entries, tail = append(d.entries, e), e.Position()
	}
	return tail
}

func (d *distant) ReadHead(_ context.Context, from, to uint64, fn func(*wal.Entry, int) error) error {
	d.mu.Lock()
	entries := d.entries[from-1 : to]
	d.mu.Unlock()
	for _, e := range entries {
		if err := fn(e, entryBytes); err != nil {
			return err
		}
	}
	return nil
}

func (d *distant) Trim(ctx context.Context, p wal.Position, _ string, _ time.Time) error {
	if err := backoff.Sleep(ctx, 10*time.Millisecond); err != nil {
		return err
	}
	if end := s3segments.Extent(d.segments(), 1); end < p.Seq {
		d.t.Errorf("trim to %d, but the segments end at %d", p.Seq, end)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.sealed = p
	return nil
}

// seal starts the Sealer of a term, which finds the entries so far in the head. stop waits until it has ended.
func (d *distant) seal(epoch, size int64) (_ *s3segments.Sealer, stop func()) {
	s := s3segments.NewSealer(s3segments.SealerConfig{
		Shard: d.shard, Head: d, Epoch: epoch, Sealed: d.sealed, Owner: &d.owner, Size: size, MaxSize: headLimit / 8,
	})
	tail := d.commit(0)
	s.Committed(tail, int64(tail.Seq-d.sealed.Seq)*entryBytes)

	ctx, cancel := context.WithCancel(d.t.Context())
	var running sync.WaitGroup
	running.Go(func() { _ = s.Run(ctx) })
	return s, func() {
		cancel()
		running.Wait()
	}
}

// drain seals all entries, and reads them back.
func (d *distant) drain(s *s3segments.Sealer) {
	ctx, cancel := context.WithTimeout(d.t.Context(), testenv.Patience)
	defer cancel()
	if err := s.SealNow(ctx); err != nil {
		d.t.Error(err)
	}
	tail := d.commit(0)
	end, err := d.direct.Read(ctx, wal.Position{}, tail.Seq, func(*wal.Entry) error { return nil })
	if err != nil || end != tail {
		d.t.Errorf("the segments end at %v, not %v: %v", end, tail, err)
	}
}

// The writes are faster than one upload.
func TestSealerKeepsUpWithADistantBucket(t *testing.T) {
	inDistantBucket(t, 80e6, func(t *testing.T, d *distant) {
		const writeRate = 100e6
		s, stop := d.seal(1, s3segments.DefaultSegmentSize)
		defer stop()

		var peaks [3]int64 // of the head, in each second
		for second := range peaks {
			for range int(writeRate / entryBytes) {
				s.Committed(d.commit(1), entryBytes)
				peaks[second] = max(peaks[second], s.Stats().Bytes)
				time.Sleep(entryBytes * time.Second / writeRate)
			}
		}
		if peaks[2] > peaks[1] || peaks[2] > headLimit/3 {
			t.Errorf("the head has grown to %v bytes", peaks)
		}
		if size := d.largestSegment(); size > 32<<20 {
			t.Errorf("a segment has %d bytes", size)
		}
		d.drain(s)
	})
}

// Throttled writes wait for each segment, so a slow link must not get larger ones.
func TestSegmentsDoNotGrowOnASlowLink(t *testing.T) {
	inDistantBucket(t, 1e6, func(t *testing.T, d *distant) {
		const size = 2 * entryBytes
		d.commit(16)
		s, stop := d.seal(1, size)
		defer stop()
		d.drain(s)
		if largest := d.largestSegment(); largest > size+entryBytes {
			t.Errorf("a segment has %d bytes", largest)
		}
	})
}

// After an outage, throttled writes get room after a small segment.
func TestSegmentsShrinkAfterAFailure(t *testing.T) {
	inDistantBucket(t, 80e6, func(t *testing.T, d *distant) {
		const size = 2 * entryBytes
		var puts atomic.Int32
		outageEnds := time.Now().Add(10 * time.Second)
		d.intercept = func(r *http.Request) error {
			if r.Method == http.MethodPut && puts.Add(1) >= 3 && time.Now().Before(outageEnds) {
				return errors.New("unavailable")
			}
			return nil
		}
		d.commit(30)
		s, stop := d.seal(1, size)
		defer stop()
		d.drain(s)

		var entries []uint64
		for _, info := range d.segments() {
			entries = append(entries, info.Last-info.First+1)
		}
		// The second and the fifth are built while the one before them is uploaded.
		if want := []uint64{2, 2, 8, 2, 2, 8, 6}; !slices.Equal(entries, want) {
			t.Errorf("the segments have %v entries, want %v", entries, want)
		}
	})
}

// A term ends while the bucket hangs in the upload of a grown segment. That delays no failover, and the next term
// continues the log.
func TestTermEndsDuringAnUploadInParts(t *testing.T) {
	for name, c := range map[string]struct {
		hangsAt func(*http.Request) bool
		arrives bool // only the response is lost
	}{
		"a part":         {hangsAt: func(r *http.Request) bool { return r.URL.Query().Get("partNumber") == "2" }},
		"the completion": {hangsAt: completes},
		"its response":   {hangsAt: completes, arrives: true},
	} {
		t.Run(name, func(t *testing.T) {
			inDistantBucket(t, 80e6, func(t *testing.T, d *distant) {
				const size = 14 * entryBytes
				var hangs, aborted atomic.Bool
				reached, resumed := make(chan struct{}), make(chan struct{})
				d.intercept = func(r *http.Request) error {
					if c.hangsAt(r) && !hangs.Swap(true) {
						if c.arrives {
							_, _ = d.next.RoundTrip(r) // the number of segments shows the outcome
						}
						close(reached)
					}
					if !hangs.Load() {
						return nil
					}
					if r.Method == http.MethodDelete {
						aborted.Store(true)
					}
					select {
					case <-resumed:
						return nil
					case <-r.Context().Done():
						return r.Context().Err()
					}
				}
				d.commit(70)
				_, stop := d.seal(1, size)
				select {
				case <-reached:
				case <-time.After(testenv.Patience):
					t.Error("no segment goes up in parts")
				}

				began := time.Now()
				stop()
				if took := time.Since(began); took > 0 {
					t.Errorf("the end of the term waits %v for the bucket", took)
				}
				if stored := len(d.segments()) == 3; stored != c.arrives || d.sealed.Seq != 28 {
					t.Errorf("sealed up to %d, with the segments %v", d.sealed.Seq, d.segments())
				}

				close(resumed)
				s, stop := d.seal(2, size)
				defer stop()
				d.drain(s)
				if !aborted.Load() {
					t.Error("the upload is not aborted")
				}
			})
		})
	}
}
