package doctor

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/control/health"
	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdset"
	"github.com/redoubtdb/redoubt/jobs/admin"
	"github.com/redoubtdb/redoubt/relay/observer"
)

// examineCluster completes c, which are the facts of a cluster. An error is etcd's.
func (e *examination) examineCluster(ctx context.Context, cluster admin.Cluster, c *health.Cluster) error {
	c.Examination = new(health.Examination)
	e.target.Cluster, e.found = cluster, c.Examination
	defer func() { e.found = e.shared }()
	err := e.examineShards(ctx, c)
	if c.Live == nil {
		c.Err = cmp.Or(c.Err, err)
	}
	for _, n := range c.Nodes {
		e.shared.MasterKeys.InUse = append(e.shared.MasterKeys.InUse, n.Encryption.MasterKey)
	}
	e.examineAdditionalEtcds(ctx)
	return err
}

// examineShards examines the shards whose etcd is available.
func (e *examination) examineShards(ctx context.Context, c *health.Cluster) (err error) {
	soon, cancel := briefly(ctx)
	defer cancel()
	if e.target.Cluster, err = e.target.Survey(soon); err != nil {
		return err
	}
	live, nodes, err := e.target.Overview(soon)
	if err != nil {
		return err
	}
	layout, err := e.target.Layout(soon)
	if err != nil {
		return err
	}
	e.examineUsers(soon)
	selected := layout.Select(e.Shards, nodes)
	if c.Live == nil { // a server has gathered them already
		if err := e.readReports(ctx, c, live, nodes, selected); err != nil {
			return err
		}
	}
	if e.target.StoreErr == nil && !e.spareStore && e.target.Etcds().Err() == nil {
		e.step("comparing etcd with object storage")
		c.ReadRecovery(ctx, e.target.Cluster)
	}
	for _, number := range selected {
		if err := e.examineShard(ctx, c, number, nodes); err != nil {
			return err
		}
	}
	if len(c.NeedsRecovery) > 0 { // etcd's view of the slots means nothing
		return nil
	}
	return e.examineSharding(ctx)
}

// readReports gathers the facts that `redoubt status` has too.
func (e *examination) readReports(ctx context.Context, c *health.Cluster, live *admin.Status, nodes []etcdfence.NodeInfo, selected []int) error {
	e.step("asking the nodes")
	ctx, cancel := briefly(ctx)
	defer cancel()
	if !live.Sharded() { // its shards are independent databases, and Overview does not know which exist
		listed := live.Shards
		live.Shards = nil
		for _, number := range selected {
			if st, err := e.target.Shard(number).Fence.State(ctx); err != nil {
				return err
			} else if !st.Initialized {
				continue
			}
			shard := admin.ShardStatus{Shard: number}
			if i := slices.IndexFunc(listed, func(s admin.ShardStatus) bool { return s.Shard == number }); i >= 0 {
				shard = listed[i]
			}
			live.Shards = append(live.Shards, shard)
		}
	}
	o := observer.New(e.target.Shard(0).Fence)
	defer o.Close()
	c.Selection, e.observed = e.Shards, time.Now()
	c.Err = c.ReadReports(ctx, e.target.Cluster, o, live, nodes)
	return nil // the log can be examined without them
}

func (e *examination) examineShard(ctx context.Context, c *health.Cluster, number int, nodes []etcdfence.NodeInfo) error {
	etcd := e.target.Etcds().Of(number)
	if etcd.Error != "" {
		e.skip(condition.AreaNodes, fmt.Sprintf("nodes, limits, log and snapshots of shard %d", number), "Run doctor again when etcd "+etcd.Name+" is available.")
		return nil
	}
	soon, cancel := briefly(ctx)
	defer cancel()
	st, err := e.target.Shard(number).Fence.State(soon)
	if err != nil {
		return err
	}
	if st.Initialized {
		e.found.Shards = append(e.found.Shards, number)
	} else {
		e.found.Absent = append(e.found.Absent, number)
	}
	e.examineNodes(ctx, c, number)
	var limit int64
	for _, n := range c.Nodes {
		if v := n.Answer.Vitals; v != nil && n.Shard == number {
			limit, e.dataset = max(limit, n.Answer.HeadLimit), max(e.dataset, v.DataBytes)
		}
	}
	e.headLimits[cmp.Or(etcd.Name, etcdset.Main)] += cmp.Or(limit, e.HeadLimit)
	e.examineData(ctx, number, st, nodes)
	return nil
}
