package snapshotcmd

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/redoubtdb/redoubt/cmd/cli/target"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/store"
	"github.com/redoubtdb/redoubt/s3segments/bucketkeys"
	"github.com/redoubtdb/redoubt/snapshot"
)

// addVanished completes the results for all snapshots in a store with those that should be there. The error is for
// a snapshot whose name is unknown, or for a check that could not finish.
func addVanished(ctx context.Context, s *target.Session, verified []VerifyResult) ([]VerifyResult, error) {
	vanished, err := findVanished(ctx, s, verified)
	if err != nil {
		return verified, err
	}
	return append(verified, vanished...), checkBases(ctx, s, len(verified) > 0)
}

// findVanished returns a failed result for each snapshot that the control plane lists in this store, and that has no
// manifest there. A listing of the store cannot show those.
func findVanished(ctx context.Context, s *target.Session, verified []VerifyResult) (vanished []VerifyResult, _ error) {
	expected, err := expectedSnapshots(ctx, s)
	if err != nil {
		return nil, err
	}

	for _, name := range expected {
		if slices.ContainsFunc(verified, func(r VerifyResult) bool { return r.Name == name }) {
			continue
		}
		// It may have been created since the listing.
		_, err := s.Repo().Show(ctx, name)
		if errors.Is(err, snapshot.ErrNotFound) {
			err = fmt.Errorf("%w, although the control plane lists it: restore its files, or run `redoubt snapshot delete %s`", err, name)
			vanished = append(vanished, VerifyResult{Name: name, Error: err.Error(), err: err})
		} else if err != nil {
			return nil, err
		}
	}
	if len(vanished) == 0 {
		return nil, nil
	}

	// A deletion is recorded in etcd before it removes a file, so a second look excludes one that has begun meanwhile.
	expected, err = expectedSnapshots(ctx, s)
	return slices.DeleteFunc(vanished, func(r VerifyResult) bool { return !slices.Contains(expected, r.Name) }), err
}

// expectedSnapshots names the control plane's snapshots whose files belong in the session's folder. That excludes
// those of other clusters, of deleted clusters and of another bucket.
func expectedSnapshots(ctx context.Context, s *target.Session) (names []string, _ error) {
	if s.Etcd == nil {
		return nil, nil
	}
	all, err := store.ReadSnapshots(ctx, s.Etcd)
	if errors.Is(err, rpctypes.ErrPermissionDenied) {
		return nil, nil // the login is limited to the cluster's keys
	} else if err != nil {
		return nil, fmt.Errorf("list the control plane's snapshots: %w", err)
	}

	for _, resource := range all {
		if resource.Deleting != nil || resource.Status == nil {
			continue
		}
		var status spec.SnapshotStatus
		if err := json.Unmarshal(resource.Status, &status); err != nil {
			return nil, fmt.Errorf("status of snapshot %s: %w", resource.Spec.Name, err)
		}
		if len(status.URIs) > 0 && strings.HasPrefix(status.URIs[0], s.Store.URL(bucketkeys.Snapshots)) {
			names = append(names, resource.Spec.Name)
		}
	}
	return names, nil
}

// checkBases fails if a shard's log needs a snapshot that is gone. It also fails for a store that has neither a
// snapshot nor a log, unless etcd shows that the cluster needs none.
func checkBases(ctx context.Context, s *target.Session, hasSnapshots bool) error {
	shards, err := s.Store.Shards(ctx)
	if err != nil {
		return err
	}
	heads, err := headsOf(ctx, s)
	if err != nil {
		return err
	}
	shards = slices.AppendSeq(shards, maps.Keys(heads))
	slices.Sort(shards)

	var missing []error
	restorable := hasSnapshots || s.Etcd != nil
	for _, shard := range slices.Compact(shards) {
		err := s.Repo().CheckBase(ctx, shard, heads[shard])
		if errors.Is(err, snapshot.ErrNotFound) {
			missing = append(missing, err)
			continue
		}
		if err == nil && !restorable {
			restorable, err = s.Repo().HasLog(ctx, shard)
		}
		if err != nil {
			return err
		}
	}

	switch {
	case len(missing) > 0:
		return fmt.Errorf("%w\nIf this is the cluster's own store, leave its nodes running and run `redoubt snapshot create --from-node NODE`", errors.Join(missing...))
	case !restorable:
		return fmt.Errorf("%w: %s has neither a snapshot nor a log", snapshot.ErrNotFound, s.Store.URL(""))
	}
	return nil
}

// headsOf returns the shards' log heads, or none without etcd.
func headsOf(ctx context.Context, s *target.Session) (map[int]snapshot.Head, error) {
	if s.Etcd == nil {
		return nil, nil
	}
	return s.Heads(ctx)
}
