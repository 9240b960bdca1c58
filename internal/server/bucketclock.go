package server

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/internal/base/backoff"
	"github.com/redoubtdb/redoubt/internal/base/wallclock"
	"github.com/redoubtdb/redoubt/internal/bucket/bucketclock"
	"github.com/redoubtdb/redoubt/internal/health"
	"github.com/redoubtdb/redoubt/internal/server/founding"
	"github.com/redoubtdb/redoubt/internal/server/home"
	"github.com/redoubtdb/redoubt/internal/server/timing"
	"github.com/redoubtdb/redoubt/internal/storage/bucketkeys"
)

const (
	// bucketClockEvery is the pause between two readings while the bucket's clock agrees with this machine's.
	bucketClockEvery = 10 * time.Minute
	// bucketClockLife is how long a reading is used if the bucket gives no other.
	bucketClockLife = time.Hour
)

// bucketClock continues the bucket's Date header by the monotonic clock. So a step of this machine's clock shows at
// once, without a request. It is safe for concurrent use.
type bucketClock struct{ last atomic.Pointer[dateHeader] }

type dateHeader struct{ said, asked, answered time.Time }

// offset returns nil without a reading.
func (c *bucketClock) offset() *wallclock.Offset {
	d := c.last.Load()
	if d == nil || time.Since(d.answered) > bucketClockLife {
		return nil
	}
	return new(wallclock.OffsetOf(d.said, time.Second, d.asked, d.answered, time.Now()))
}

// follow keeps the reading current until ctx ends.
func (c *bucketClock) follow(ctx context.Context, bucket bucketWitness) {
	for ; ctx.Err() == nil; _ = backoff.Sleep(ctx, timing.BucketEvery) {
		c.refresh(ctx, bucket)
	}
}

// refresh takes a reading if one is due, and reports false if that fails. A difference is always checked again,
// because the monotonic clock stops while a machine is suspended.
func (c *bucketClock) refresh(ctx context.Context, bucket bucketWitness) bool {
	if o := c.offset(); o != nil && o.Agrees() && time.Since(c.last.Load().answered) < bucketClockEvery {
		return true
	}
	asked := time.Now()
	said := bucket.read(ctx)
	if !said.IsZero() {
		c.last.Store(&dateHeader{said, asked, time.Now()})
	}
	return !said.IsZero()
}

// bucketWitness is an installation's bucket, with the settings that it was opened with.
type bucketWitness struct {
	bucket founding.Bucket
	dir    home.Dir
	shared home.Shared
}

// read returns the bucket's time, or zero.
func (w bucketWitness) read(ctx context.Context) time.Time {
	signed, cancel := context.WithTimeout(ctx, timing.EtcdTimeout)
	defer cancel()
	said, err := w.bucket.Folder(bucketkeys.ServerFolder).Clock(signed)
	if !said.IsZero() || !bucketclock.MayBeClock(err) { // a refusal has the time too
		return said
	}
	trust, err := w.dir.StoreTLS(w.shared).Config()
	if err != nil {
		return time.Time{}
	}
	ctx, cancel = context.WithTimeout(ctx, timing.EtcdTimeout)
	defer cancel()
	return bucketclock.ReadAnonymously(ctx, w.dir.StoreConfig(w.shared), trust)
}

// addBucketClock reads the bucket's clock if servers run, but none can be asked for its own reading. That is how a
// wrong clock shows on a sole server.
func (in *Installation) addBucketClock(ctx context.Context, seen *health.Installation) {
	if len(seen.Clocks()) == 0 || slices.ContainsFunc(seen.Machines, func(m health.Machine) bool { return m.Up }) {
		return
	}
	bucket, err := founding.Open(ctx, in.Dir.StoreConfig(in.State.Shared))
	if err != nil {
		return
	}
	defer bucket.Close()
	var c bucketClock
	c.refresh(ctx, bucketWitness{bucket, in.Dir, in.State.Shared})
	seen.BucketClock = c.offset()
}
