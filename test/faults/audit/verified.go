package audit

import (
	"context"
	"fmt"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/snapshot/verdict"
)

// NoAlarm fails if a shard's own verification has ever seen a difference, even one that it could not confirm.
func NoAlarm(r verdict.Record) error {
	if r.Differences+r.Unconfirmed > 0 {
		return fmt.Errorf("verification has found %d differences, and %d that it did not confirm; the last verdict is %+v", r.Differences, r.Unconfirmed, r.Last)
	}
	return nil
}

// Verified waits until a shard has completed a verification by itself, and then is NoAlarm.
func Verified(ctx context.Context, shard *etcdfence.Shard) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var last verdict.Record
	err := verdict.Watch(ctx, shard, func(r verdict.Record) {
		if last = r; r.Rounds > 0 {
			cancel()
		}
	})
	if last.Rounds == 0 {
		return fmt.Errorf("no verification has completed (%q): %w", last.Void, err)
	}
	return NoAlarm(last)
}
