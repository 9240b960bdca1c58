package api

import (
	"fmt"

	"github.com/redoubtdb/redoubt/control/effects"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/etcdfence"
)

// warnOfShrinking warns if an update makes nodes too small for their data. It does not refuse, because a cache is
// meant to evict. A dry run has this among its effects.
func (a *API) warnOfShrinking(r *request, was, c *spec.Cluster) {
	room := spec.MaxMemory(c.DefaultsVersion, c.NodeMemory)
	if was == nil || r.dryRun || room >= spec.MaxMemory(was.DefaultsVersion, was.NodeMemory) {
		return
	}
	nodes, err := etcdfence.OpenCluster(a.etcd, was.Name, etcdfence.Options{Logger: a.log}).Nodes(r.Context())
	if err != nil {
		a.log.Warn("cannot compare a cluster's new size with its data", "request", r.id, "err", err)
	}
	if need := effects.DataPerShard(nodes, max(was.NumShards, 1), max(c.NumShards, 1)); need > room {
		r.warn(fmt.Sprintf("nodes of %s have room for %s of data, but a shard needs %s, so they may reject writes, evict keys or run out of memory: raise node_memory",
			c.NodeMemory.Human(), room.Human(), need.Human()))
	}
}
