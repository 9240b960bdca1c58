package sim

import (
	"context"
	"encoding/binary"
	"math/rand/v2"
	"strings"

	"github.com/redoubtdb/redoubt/test/sim/fabric"
	"github.com/redoubtdb/redoubt/test/sim/mems3"
)

// s3Outage takes S3 down for minutes and fills the head. The shard must be able to fail over all the same.
func s3Outage(ctx context.Context, f *fault) error {
	f.add(fabric.Rule{To: mems3.Host, Effect: f.blocking()})
	if err := f.fillHead(ctx); err != nil {
		return err
	}
	f.outage()
	f.crash(f.primary)
	_, _, err := f.AwaitPrimary(ctx, f.epoch)
	return err
}

// fillHead writes incompressible values until the primary refuses them, or has taken more than the head may hold.
func (f *fault) fillHead(ctx context.Context) error {
	var seed [32]byte
	binary.LittleEndian.PutUint64(seed[:], f.rand.Uint64())
	value, written := make([]byte, 128<<10), 0
	_, _ = rand.NewChaCha8(seed).Read(value) // never fails
	return await(ctx, "the head is full", func(ctx context.Context) error {
		for ; written <= headLimit; written += len(value) {
			if _, err := f.primary.Do(ctx, "SET", f.key("filler"), value, "PX", 1000); err != nil && strings.Contains(err.Error(), "LOGFULL") {
				return nil
			} else if err != nil {
				return err
			}
		}
		return nil
	})
}

// lateSegment deposes a primary whose upload, or the answer to it, is still on its way. The segment then
// overlaps those of its successor.
func lateSegment(ctx context.Context, f *fault) error {
	f.add(fabric.Between(f.primary.ID, mems3.Host, fabric.Hold)[f.rand.IntN(2)])
	f.wait(segmentAge, 2*segmentAge)
	f.crash(f.primary)
	err := f.takeover(ctx)
	f.wait(0, 2*segmentAge)
	return err
}
