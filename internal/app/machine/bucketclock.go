package machine

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/internal/app/health"
	"github.com/redoubtdb/redoubt/internal/app/machine/founding"
	"github.com/redoubtdb/redoubt/internal/base/backoff"
	"github.com/redoubtdb/redoubt/internal/base/wallclock"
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
func (c *bucketClock) follow(ctx context.Context, bucket founding.Bucket) {
	for ; ctx.Err() == nil; _ = backoff.Sleep(ctx, bucketEvery) {
		c.refresh(ctx, bucket)
	}
}

// refresh takes a reading if one is due. A difference is always checked again, because the monotonic clock stops
// while a machine is suspended.
func (c *bucketClock) refresh(ctx context.Context, bucket founding.Bucket) {
	if o := c.offset(); o != nil && o.Agrees() && time.Since(c.last.Load().answered) < bucketClockEvery {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, etcdTimeout)
	defer cancel()
	asked := time.Now()
	if said, _ := bucket.Folder(bucketkeys.ServerFolder).Clock(ctx); !said.IsZero() { // a refusal has the time too
		c.last.Store(&dateHeader{said, asked, time.Now()})
	}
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
	c.refresh(ctx, bucket)
	seen.BucketClock = c.offset()
}
