package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/text/moment"
	"github.com/redoubtdb/redoubt/jobs/changes"
	"github.com/redoubtdb/redoubt/s3segments"
)

// Reader answers the API's questions about clusters' data. It changes nothing, so every control
// plane has one, elected or not.
type Reader struct{ w *Worker }

// NewReader makes one; cfg needs no Fence.
func NewReader(cfg Config) *Reader { return &Reader{New(cfg)} }

// CheckMoment refuses with spec.Problems when the past that c asks for cannot be had.
func (r *Reader) CheckMoment(ctx context.Context, c *spec.Cluster) error {
	store, _, err := r.w.on(ctx, c.RestoreFrom, live)
	if err != nil {
		return err
	}
	defer store.Close()
	origin := r.w.history(c.RestoreFrom, store, nil)
	layout, err := origin.Layout(ctx)
	var st etcdfence.State
	switch {
	case err != nil:
		return err
	case !layout.Sharded():
		if st, err = origin.Shard(firstShard).Fence.State(ctx); err != nil || !st.Initialized {
			return cmp.Or(err, refuseNoLog(c))
		}
	case c.RestoreAtSeq != 0:
		return refuse("restore_at_seq", "cluster %s is sharded, and each shard numbers its own entries: use restore_at", c.RestoreFrom)
	}
	reach, err := origin.Reach(ctx, layout, shardTimeout)
	if err != nil {
		return err
	}
	if reach == nil {
		return refuseNoLog(c)
	}
	if seq := uint64(c.RestoreAtSeq); seq != 0 {
		if seq < reach.Seq || seq > st.Tail {
			return refuse("restore_at_seq", "cluster %s can be restored to entries %d to %d, not to %d", c.RestoreFrom, max(reach.Seq, 1), st.Tail, seq)
		}
		return nil
	}
	return checkTime(c, reach.Time)
}

func refuse(field, format string, args ...any) error {
	return spec.Problems{{Path: field, Message: fmt.Sprintf(format, args...)}}
}

func refuseNoLog(c *spec.Cluster) error {
	return refuse("restore_from", "cluster %s has no log to restore from: wait until it is available", c.RestoreFrom)
}

// checkTime requires that c asks for a moment between earliest and now.
func checkTime(c *spec.Cluster, earliest time.Time) error {
	now := time.Now()
	at, err := c.RestoreTime(now)
	if err == nil && (at.Before(earliest) || at.After(now)) {
		return refuse("restore_at", "cluster %s can be restored to any moment from %s until now (%s), not to %s",
			c.RestoreFrom, moment.Format(earliest), moment.Format(now), moment.Format(at))
	}
	return err
}

// ClusterConflict explains why a new cluster cannot have a name; "": it can.
func (r *Reader) ClusterConflict(ctx context.Context, name string) (string, error) {
	_, unknown, err := r.w.survey(ctx, name)
	if unknown == "" {
		return "", err
	}
	return fmt.Sprintf("object storage holds a cluster with this name that etcd does not know (%s). "+
		"If another region mirrors it here, run `redoubt standby create`, or set standby = true. If its etcd was lost, run `redoubt recover` "+
		"first. If it still runs with another etcd, choose another name. If its data is no longer needed, delete its objects", unknown), nil
}

// SnapshotConflict explains why a new snapshot of a cluster cannot have a name; "": it can.
func (r *Reader) SnapshotConflict(ctx context.Context, cluster, name string) (string, error) {
	store, _, err := r.w.on(ctx, cluster, live)
	if err != nil {
		return "", err
	}
	defer store.Close()
	if _, err := store.Head(ctx, snapshotPrefix(name)+manifestFile); errors.Is(err, s3segments.ErrNotFound) {
		return "", nil
	} else if err != nil {
		return "", err
	}
	return nameTaken(store, name), nil
}

// CheckFiles tells which of a cluster's snapshot_uris may not be read, and which are not there.
func (r *Reader) CheckFiles(ctx context.Context, uris []string) (refused, missing spec.Problems, err error) {
	for i, uri := range uris {
		err := r.w.withFile(ctx, uri, func(store *s3segments.Store, key string) error {
			_, err := store.Head(ctx, key)
			return err
		})
		bad, ok := errors.AsType[*fileError](err)
		switch field := fmt.Sprintf("snapshot_uris[%d]", i); {
		case ok && bad.missing:
			missing = append(missing, spec.Problem{Path: field, Message: bad.text})
		case ok:
			refused = append(refused, spec.Problem{Path: field, Message: bad.text})
		case err != nil:
			return refused, missing, err
		}
	}
	return refused, missing, nil
}

// CheckComplete refuses snapshot_uris that lack a file of their snapshot's manifest.
func (r *Reader) CheckComplete(ctx context.Context, uris []string) (refused spec.Problems, err error) {
	_, err = r.w.checkSet(ctx, uris)
	if bad, ok := errors.AsType[*fileError](err); ok {
		return spec.Problems{{Path: "snapshot_uris", Message: bad.text}}, nil
	}
	return nil, err
}

// Changes delivers those of a cluster, as changes.Stream.Run does. keys are its master keys.
func (r *Reader) Changes(ctx context.Context, cluster string, keys []string, o changes.Options, deliver func(changes.Batch) error) error {
	store, ring, err := r.Open(ctx, cluster, keys)
	if err != nil {
		return err
	}
	defer store.Close()
	o.TempDir = r.w.cfg.TempDir
	stream, err := changes.NewSource(r.w.history(cluster, store, ring), firstShard).Open(ctx, o)
	if err != nil {
		return err
	}
	defer stream.Close()
	return stream.Run(ctx, deliver)
}
