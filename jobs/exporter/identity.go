package exporter

import (
	"context"
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
)

// identifyEvery is how often an export checks that its cluster still exists.
const identifyEvery = 2 * time.Second

// identity tells an exported shard from a later one with the same name, whose full sync would erase a replica that may
// have the last copy of the data.
type identity struct {
	shard clusterlog.Shard
	// owner has the random ID under which etcd owns the shard's objects. It is zero if the shard does not exist.
	owner s3segments.Owner
}

func identify(ctx context.Context, shard clusterlog.Shard) (identity, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	claim, err := shard.Fence.Claim(ctx)
	if err != nil || claim.Value == "" {
		return identity{shard: shard}, err
	}
	owner, err := s3segments.DecodeOwner([]byte(claim.Value))
	if err != nil {
		return identity{}, err
	}
	return identity{shard, *owner}, nil
}

// check returns a fatal error if the shard is gone or has been replaced, and another error if that is unknown.
func (id identity) check(ctx context.Context) error {
	now, err := identify(ctx, id.shard)
	if err != nil || now.owner.ID == id.owner.ID {
		return err
	}
	what := "was deleted and created again, or recovered"
	if now.owner.ID == "" {
		what = "was deleted, or etcd has lost it"
	}
	return fatal{fmt.Errorf("cluster %s %s. The target keeps its data, which a new export would erase: "+
		"to prevent that, send the target REPLICAOF NO ONE", id.owner.Cluster, what)}
}

// watch returns the first fatal error of check, or nil when ctx ends.
func (id identity) watch(ctx context.Context) error {
	for backoff.Sleep(ctx, identifyEvery) == nil {
		if err := id.check(ctx); isFatal(err) {
			return err
		}
	}
	return nil
}

// explain prefers the end of the cluster to its symptoms, such as a log that has disappeared.
func (id identity) explain(ctx context.Context, symptom error) error {
	if err := id.check(ctx); isFatal(err) {
		return err
	}
	return symptom
}
