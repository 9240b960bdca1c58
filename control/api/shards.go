package api

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
)

// settleMode fills in the cluster mode. was is nil for a new cluster.
func settleMode(was, c *spec.Cluster) {
	if was == nil {
		was = &spec.Cluster{}
	}
	if c.ClusterMode == "" {
		c.ClusterMode = spec.DefaultMode(was.ClusterMode, c.NumShards)
	}
}

// checkInheritedShards refuses a request for the stored num_shards while the cluster has another region's, because
// nothing would happen. A PUT repeats the field without asking for it.
func (a *API) checkInheritedShards(r *request, was, c *spec.Cluster) error {
	if r.Method != http.MethodPatch || was.MirrorStore == "" || !r.given.has("num_shards") || c.NumShards != was.NumShards {
		return nil
	}
	now, err := a.store.Clusters.Get(r.Context(), c.Name)
	if err != nil {
		return err
	}
	if n := was.InEffect(new(reportedStatus(now))).NumShards; n != c.NumShards {
		return wrongPhase(fmt.Sprintf("cluster %s has num_shards %d from the other region. Set that here first, which moves no data, and then reshard in the primary region", c.Name, n))
	}
	return nil
}

// shardsOf returns the shards that a cluster has, or those that it will be created with.
func shardsOf(c *wire.Resource[spec.Cluster]) []spec.ShardStatus {
	var status spec.ClusterStatus
	if json.Unmarshal(c.Status, &status) == nil && len(status.Shards) > 0 {
		return status.Shards
	}
	shards := make([]spec.ShardStatus, c.Spec.NumShards)
	for i := range shards {
		shards[i].Name = spec.ShardName(i)
	}
	return shards
}

// failoverShard returns the number of the shard that a failover is for. Clients send shard 0
// when none was specified, so the shard of the node to promote takes precedence over it.
func failoverShard(shards []spec.ShardStatus, in wire.Failover) (int, error) {
	var numbers []string
	for _, s := range shards {
		if !slices.ContainsFunc(s.Nodes, func(n spec.NodeStatus) bool { return n.Name == in.To }) {
			numbers = append(numbers, strconv.Itoa(s.Number()))
			continue
		}
		if in.Shard != 0 && in.Shard != s.Number() {
			return 0, spec.Problems{{Path: "to", Message: fmt.Sprintf("node %s belongs to shard %d, not to shard %d", in.To, s.Number(), in.Shard)}}
		}
		return s.Number(), nil
	}
	if !slices.Contains(numbers, strconv.Itoa(in.Shard)) {
		return 0, spec.Problems{{Path: "shard", Message: fmt.Sprintf("there is no shard %d: the cluster's shard numbers are %s", in.Shard, strings.Join(numbers, ", "))}}
	}
	return in.Shard, nil
}
