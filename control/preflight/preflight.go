// Package preflight tries what a node needs in order to start, before a running one is stopped: the bucket, the log in
// it, and the cluster's master keys. Agents and control planes run it with their own files and credentials.
// It writes nothing.
package preflight

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/internal/crypto/masterkey"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/keyring"
	"github.com/redoubtdb/redoubt/wal"
)

// OpenStore opens a cluster's objects. The caller closes the store.
type OpenStore func(ctx context.Context, cluster string) (*s3segments.Store, error)

// StoreAt is the OpenStore of a configuration.
func StoreAt(all s3segments.Config) OpenStore {
	return func(ctx context.Context, cluster string) (*s3segments.Store, error) {
		one := all
		one.Cluster = cluster
		return s3segments.OpenStore(ctx, one)
	}
}

// Run runs a preflight on this machine.
func Run(ctx context.Context, p fleet.Preflight, open OpenStore) fleet.PreflightResult {
	r := checkAccess(ctx, p, open)
	if r.KeyError != "" || r.Outage != "" || len(p.Sealed) == 0 {
		return r
	}

	loss, err := findLoss(ctx, p, open)
	if err != nil {
		r.Outage = outage("the log in the bucket cannot be checked", err).Error()
		return r
	}
	r.Loss, r.LogChecked = loss, true
	return r
}

// findLoss describes the entries that a starting node would miss, or returns "". Like a primary's check, it reads only
// listings and manifests. The log may have grown since p.Sealed was read, and garbage collection may be running:
// that deletes only what a snapshot covers, which Look allows for.
func findLoss(ctx context.Context, p fleet.Preflight, open OpenStore) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, p.LogTimeout)
	defer cancel()
	store, err := open(ctx, p.Cluster)
	if err != nil {
		return "", err
	}
	defer store.Close()

	repo := snapshot.Open(store, p.Cluster, snapshot.Options{})
	for shard, sealed := range p.Sealed {
		loss, err := repo.Checker(shard).Look(ctx, sealed)
		if errors.Is(err, snapshot.ErrNewerFormat) {
			continue // the node may be newer than this program, and start from that snapshot
		}
		if !wasRead(err) {
			return "", err
		}
		if loss != nil {
			return fmt.Sprintf("log entries %s of shard %d are missing from the bucket; `redoubt status --cluster %s` shows how to save the data",
				loss.Ranges(), shard, p.Cluster), nil
		}
	}
	return "", nil
}

// checkAccess tries the keys and the bucket.
func checkAccess(ctx context.Context, p fleet.Preflight, open OpenStore) (r fleet.PreflightResult) {
	ctx, cancel := context.WithTimeout(ctx, p.Timeout)
	defer cancel()
	master, err := openKeys(p.Keys)
	if err == nil && p.NewKey {
		if err = keyring.New(master, nil, p.Cluster).Shard(0).TryMasterKey(ctx); err != nil && ctx.Err() != nil {
			return fleet.PreflightResult{Outage: "KMS has not answered"}
		}
	}
	if err != nil {
		return fleet.PreflightResult{KeyError: err.Error()}
	}
	r.KeyID = master.ID()
	if err := readShards(ctx, p, master, open); isKeyError(err) {
		r.KeyError = err.Error()
	} else if err != nil {
		r.Outage = err.Error()
	}
	return r
}

// openKeys avoids pipes and devices, whose reads may never return.
func openKeys(specs []string) (*masterkey.Keys, error) {
	if len(specs) > 0 && isSpecialFile(specs[0]) {
		return nil, fmt.Errorf("%s is not a regular file", specs[0])
	}
	return masterkey.OpenWithFormer(slices.DeleteFunc(slices.Clone(specs), isSpecialFile))
}

func isSpecialFile(spec string) bool {
	path, isFile := masterkey.Path(spec)
	if !isFile {
		return false
	}
	info, err := os.Stat(path)
	return err == nil && !info.Mode().IsRegular()
}

func readShards(ctx context.Context, p fleet.Preflight, master *masterkey.Keys, open OpenStore) error {
	if len(p.Shards) == 0 {
		return nil
	}
	store, err := open(ctx, p.Cluster)
	if err != nil {
		return outage("the bucket is unavailable", err)
	}
	defer store.Close()
	for _, n := range p.Shards {
		if _, err := s3segments.NewShard(store, n).Owner(ctx); !wasRead(err) {
			return outage("the bucket is unavailable", err)
		}
		if master == nil {
			continue
		}
		if err := keyring.New(master, store, p.Cluster).Shard(n).Refresh(ctx); isKeyError(err) {
			return err
		} else if !wasRead(err) {
			return outage("KMS or the bucket is unavailable", err)
		}
	}
	return nil
}

func isKeyError(err error) bool {
	return errors.Is(err, masterkey.ErrMissing) || errors.Is(err, masterkey.ErrRefused)
}

// wasRead also accepts an object that this program cannot parse. The node may be newer, and a scrub decides about damage.
func wasRead(err error) bool {
	return err == nil || errors.Is(err, wal.ErrNewerFormat) || errors.Is(err, wal.ErrCorrupt)
}

// outage omits request IDs, because every new reason in a cluster's status is an event.
func outage(what string, err error) error {
	return fmt.Errorf("%s: %s", what, s3segments.Outage{Err: err}.Reason())
}
