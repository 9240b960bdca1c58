package clockvote

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/internal/sys/wallclock"
	"github.com/redoubtdb/redoubt/s3segments/bucketclock"
	"github.com/redoubtdb/redoubt/s3segments/bucketkeys"
	"github.com/redoubtdb/redoubt/server/founding"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/timing"
)

const (
	// bucketClockEvery is the pause between two readings while the bucket's clock agrees with this machine's.
	bucketClockEvery = 10 * time.Minute
	// bucketClockLife is how long a reading is used if the bucket gives no other.
	bucketClockLife = time.Hour
)

// BucketClock continues the bucket's Date header by the monotonic clock. So a step of this machine's clock shows at
// once, without a request. It is safe for concurrent use.
type BucketClock struct{ last atomic.Pointer[dateHeader] }

type dateHeader struct{ said, asked, answered time.Time }

// Offset returns nil without a reading.
func (c *BucketClock) Offset() *wallclock.Offset {
	d := c.last.Load()
	if d == nil || time.Since(d.answered) > bucketClockLife {
		return nil
	}
	return new(wallclock.OffsetOf(d.said, time.Second, d.asked, d.answered, time.Now()))
}

// Follow keeps the reading current until ctx ends.
func (c *BucketClock) Follow(ctx context.Context, bucket BucketWitness) {
	for ; ctx.Err() == nil; _ = backoff.Sleep(ctx, timing.BucketEvery) {
		c.Refresh(ctx, bucket)
	}
}

// Refresh takes a reading if one is due, and reports false if that fails. A difference is always checked again,
// because the monotonic clock stops while a machine is suspended.
func (c *BucketClock) Refresh(ctx context.Context, bucket BucketWitness) bool {
	if o := c.Offset(); o != nil && o.Agrees() && time.Since(c.last.Load().answered) < bucketClockEvery {
		return true
	}
	asked := time.Now()
	said := bucket.read(ctx)
	if !said.IsZero() {
		c.last.Store(&dateHeader{said, asked, time.Now()})
	}
	return !said.IsZero()
}

// BucketWitness is an installation's bucket, with the settings that it was opened with.
type BucketWitness struct {
	Bucket founding.Bucket
	Dir    home.Dir
	Shared home.Shared
}

// read returns the bucket's time, or zero.
func (w BucketWitness) read(ctx context.Context) time.Time {
	signed, cancel := context.WithTimeout(ctx, timing.EtcdTimeout)
	defer cancel()
	said, err := w.Bucket.Folder(bucketkeys.ServerFolder).Clock(signed)
	if !said.IsZero() || !bucketclock.MayBeClock(err) { // a refusal has the time too
		return said
	}
	trust, err := w.Dir.StoreTLS(w.Shared).Config()
	if err != nil {
		return time.Time{}
	}
	ctx, cancel = context.WithTimeout(ctx, timing.EtcdTimeout)
	defer cancel()
	return bucketclock.ReadAnonymously(ctx, w.Dir.StoreConfig(w.Shared), trust)
}
