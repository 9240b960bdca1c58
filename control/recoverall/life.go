package recoverall

import (
	"context"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/jobs/recovery"
)

// CheckDown watches the logs that some clusters of a plan would take over. It needs no etcd and changes nothing, so a caller
// that replaces etcd calls it first. Error: recovery.ErrAlive.
func (in Installation) CheckDown(ctx context.Context, clusters []Cluster) error {
	w, err := in.WatchLogs(ctx, clusters)
	if err != nil {
		return err
	}
	return w.Finish(ctx, in.Step)
}

// LogWatch is a CheckDown in progress.
type LogWatch struct {
	shards []*recovery.Watch
	since  time.Time
}

// Finish waits for what is left of the watch, and then checks each log once more. Error: recovery.ErrAlive.
func (w *LogWatch) Finish(ctx context.Context, step func(format string, args ...any)) error {
	if len(w.shards) > 0 {
		step("checking that no cluster is still writing (up to %.0f s)", recovery.SealsWithin.Seconds())
	}
	return recovery.Observe(ctx, w.shards, recovery.SealsWithin-time.Since(w.since))
}

// WatchLogs begins CheckDown, for a caller that has something else to wait for meanwhile.
func (in Installation) WatchLogs(ctx context.Context, clusters []Cluster) (*LogWatch, error) {
	var watches []*recovery.Watch
	for _, c := range clusters {
		if c.mirror || c.record.Deleting { // a mirror grows by copies, and its recovery leaves the source alone
			continue
		}
		opened, err := in.Open(ctx, c.Name, c.record.EncryptionKeys)
		if err != nil {
			return nil, c.failure(err)
		}
		for _, s := range c.Shards {
			if s.Owner != nil && s.Owner.EtcdName != "" && !slices.Contains(in.LostEtcds, s.Owner.EtcdName) {
				continue // it may keep its own etcd
			}
			w, err := opened.Watch(ctx, s.Shard)
			if err != nil {
				return nil, c.failure(err)
			}
			watches = append(watches, w)
		}
	}
	return &LogWatch{watches, time.Now()}, nil
}
