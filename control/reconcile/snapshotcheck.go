package reconcile

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/control/spec"
)

// ErrSnapshotLost reports that a snapshot's files were deleted or replaced.
var ErrSnapshotLost = errors.New("its files are missing from object storage, or were replaced")

// ErrSnapshotDamaged reports that scrubbing has found a snapshot damaged.
var ErrSnapshotDamaged = errors.New("it is damaged")

// ErrSnapshotUnreadable reports that the store does not deliver a snapshot's files, which may be temporary.
// Its text begins the stored reason of such a snapshot.
var ErrSnapshotUnreadable = errors.New("it cannot be read at present")

const (
	// checkSnapshotsEvery is how often snapshot resources are compared with object storage.
	checkSnapshotsEvery = 5 * time.Minute
	checkSnapshotWithin = time.Minute
)

// snapshotterFor is the Snapshotter that acts for some snapshot resources.
func (d *Driver) snapshotterFor(e Encryption, resources ...Snapshot) Snapshotter {
	s := d.snapshotter(e)
	if inventory, ok := s.(Inventory); ok {
		return inventory.For(resources...)
	}
	return s
}

// checkSnapshots runs until ctx ends. It has its own goroutine, so that an S3 outage delays no repair of a cluster.
func (d *Driver) checkSnapshots(ctx context.Context) error {
	for {
		all, err := d.cfg.Store.Snapshots(ctx)
		for i := range all {
			if failed := d.checkSnapshot(ctx, &all[i]); failed != nil {
				err = failed
			}
		}
		if err != nil && ctx.Err() == nil {
			d.log.Warn("cannot check the files of all snapshots", "err", err)
		}
		select {
		case <-time.After(checkSnapshotsEvery):
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// checkSnapshot updates the status of a snapshot that was created, in s and in the store. It is failed while its files are lost.
func (d *Driver) checkSnapshot(ctx context.Context, s *Snapshot) error {
	inventory, ok := d.cfg.Snapshotter.(Inventory)
	if !ok || s.Deleting || len(s.Status.URIs) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, checkSnapshotWithin)
	defer cancel()
	was := *s
	switch uris, err := inventory.Locate(ctx, was); {
	case errors.Is(err, ErrSnapshotLost), errors.Is(err, ErrSnapshotDamaged), errors.Is(err, ErrSnapshotUnreadable):
		s.Status.Status, s.Status.Reason = spec.Failed, err.Error()
	case err != nil:
		return fmt.Errorf("check snapshot %s: %w", s.Name, err)
	default:
		s.Status.Status, s.Status.Reason, s.Status.URIs = spec.Available, "", uris
	}
	if sameJSON(was, s) {
		return nil
	}
	// The resource may have changed, or been replaced, while object storage was read.
	all, err := d.cfg.Store.Snapshots(ctx)
	if err != nil || !slices.ContainsFunc(all, func(now Snapshot) bool { return sameJSON(now, was) }) {
		return err
	}
	return d.setSnapshotStatus(ctx, was, s.Status)
}
