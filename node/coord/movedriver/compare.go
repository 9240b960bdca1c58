package movedriver

import (
	"context"
	"runtime"
)

// compare computes the checksums of values that the shard's moves need, one step per hold of the engine's lock.
func (d *driver) compare(ctx context.Context) error {
	for ctx.Err() == nil {
		worked, completed := d.Moves.StepComparison()
		if completed {
			d.wake.send()
		}
		if worked {
			runtime.Gosched()
			continue
		}
		select {
		case <-d.marked:
		case <-ctx.Done():
		}
	}
	return ctx.Err()
}
