package backup

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/control/reconcile"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/internal/app/changes"
	"github.com/redoubtdb/redoubt/internal/base/moment"
	"github.com/redoubtdb/redoubt/s3segments"
)

// Reader answers the API's questions about clusters' data. It changes nothing, so every control
// plane has one, elected or not.
type Reader struct{ w *Worker }

// NewReader makes one; cfg needs no Fence.
func NewReader(cfg Config) *Reader { return &Reader{New(cfg)} }

// CheckMoment refuses with spec.Problems when the past that c asks for cannot be had.
func (r *Reader) CheckMoment(ctx context.Context, c *spec.Cluster) error {
	refuse := func(field, format string, args ...any) error {
		return spec.Problems{{Path: field, Message: fmt.Sprintf(format, args...)}}
	}
	if older, err := reconcile.TooOldToRestore(ctx, r.w.cfg.Etcd); err != nil {
		return err
	} else if len(older) > 0 {
		return refuse("restore_from", "control plane %q is too old to support this and would create an empty cluster: upgrade all control planes first", older[0])
	}
	store, repo, err := r.w.on(ctx, c.RestoreFrom, false)
	if err != nil {
		return err
	}
	defer store.Close()
	head := r.w.shard(c.RestoreFrom, onlyShard)
	st, err := head.State(ctx)
	if err != nil {
		return err
	}
	nothing := refuse("restore_from", "cluster %s has no log to restore from: wait until it is available", c.RestoreFrom)
	if !st.Initialized {
		return nothing
	}
	reach, err := repo.Reach(ctx, onlyShard, head)
	if err != nil {
		return err
	}
	if reach == nil {
		return nothing
	}
	if seq := uint64(c.RestoreAtSeq); seq != 0 {
		if seq < reach.Seq || seq > st.Tail {
			return refuse("restore_at_seq", "cluster %s can be restored to entries %d to %d, not to %d", c.RestoreFrom, max(reach.Seq, 1), st.Tail, seq)
		}
		return nil
	}
	now := time.Now()
	at, err := c.RestoreTime(now)
	if err == nil && (at.Before(reach.Time) || at.After(now)) {
		return refuse("restore_at", "cluster %s can be restored to any moment from %s until now (%s), not to %s",
			c.RestoreFrom, moment.Format(reach.Time), moment.Format(now), moment.Format(at))
	}
	return err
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

// Changes delivers those of a cluster, as changes.Stream.Run does. keys are its master keys.
func (r *Reader) Changes(ctx context.Context, cluster string, keys []string, o changes.Options, deliver func(changes.Batch) error) error {
	store, ring, err := r.Open(ctx, cluster, keys)
	if err != nil {
		return err
	}
	defer store.Close()
	stream, err := changes.NewSource(r.w.cfg.Etcd, store, ring, cluster, onlyShard, r.w.log).Open(ctx, o)
	if err != nil {
		return err
	}
	defer stream.Close()
	return stream.Run(ctx, deliver)
}
