package doctor

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/app/admin"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdset"
)

// examineShards checks the shards whose etcd is available. An error is etcd's.
func (e *examination) examineShards(ctx context.Context) (err error) {
	soon, cancel := briefly(ctx)
	defer cancel()
	if e.target.Cluster, err = e.target.Survey(soon); err != nil {
		return err
	}
	nodes, err := e.target.Nodes(soon)
	if err != nil {
		return err
	}
	layout, err := e.target.Layout(soon)
	if err != nil {
		return err
	}
	recovering := e.examineRecovery(ctx)
	selected := layout.Select(e.Shards, nodes)
	for _, number := range selected {
		etcd := e.target.Etcds().Of(number)
		if etcd.Error != "" {
			e.report.Add(Unchecked, AreaNodes, fmt.Sprintf("nodes, limits, log and snapshots of shard %d", number), "Run doctor again when etcd "+etcd.Name+" is available.")
			continue
		}
		soon, cancel := briefly(ctx)
		st, err := e.target.Shard(number).Fence.State(soon)
		cancel()
		if err != nil {
			return err
		}
		shard := Shard{Cluster: e.target.Name, Number: number, Nodes: e.lookAtNodes(ctx, number, nodes), AwaitsRecovery: recovering}
		if st.Leader != nil {
			shard.Primary = st.Leader.NodeID
		}
		if st.Initialized {
			shard.Judge(&e.report)
			e.examineMemory(ctx, number, nodes)
		} else if !recovering {
			e.report.Add(Warning, AreaNodes, fmt.Sprintf("etcd has no shard %d of cluster %s", number, e.target.Name), "Start its first node, or check --cluster and --etcd.")
		}
		var limit int64
		for _, n := range shard.Nodes {
			limit, e.dataset = max(limit, n.Number("head_limit_bytes")), max(e.dataset, n.Number("used_memory_dataset"))
		}
		e.headLimits[cmp.Or(etcd.Name, etcdset.Main)] += cmp.Or(limit, e.HeadLimit)
		e.examineData(ctx, number, st, nodes)
	}
	checkDialect(&e.report, nodes)
	if recovering { // etcd's view of the slots means nothing
		return nil
	}
	e.examineScrubs(ctx)
	return e.examineSharding(ctx, selected)
}

// examineRecovery reports whether etcd was lost or restored from a backup.
func (e *examination) examineRecovery(ctx context.Context) bool {
	if e.target.StoreErr != nil || e.target.Etcds().Err() != nil {
		return false
	}
	e.step("comparing etcd with object storage")
	found := e.target.NeedRecovery(ctx)
	for _, f := range found {
		e.report.Add(Problem, AreaEtcd, f.String(), admin.RecoveryAdvice+".")
	}
	return len(found) > 0
}

// lookAtNodes asks all nodes of a shard at once.
func (e *examination) lookAtNodes(ctx context.Context, shard int, registered []etcdfence.NodeInfo) (nodes []Node) {
	e.step("checking the nodes of shard %d", shard)
	var overTLS []string
	for _, n := range registered {
		if n.Shard != shard {
			continue
		}
		if nodes = append(nodes, Node{NodeInfo: n}); n.TLSAddress != "" {
			overTLS = append(overTLS, "rediss://"+n.TLSAddress)
		}
	}
	clocks := make(Clocks, len(nodes))
	var all sync.WaitGroup
	if e.target.Servers != nil {
		e.askVitals(ctx, nodes, clocks)
	}
	for i := range nodes {
		if nodes[i].Info != nil {
			continue
		}
		all.Go(func() {
			n, asked := &nodes[i], time.Now()
			info, err := e.askInfo(ctx, n.NodeInfo)
			if err != nil {
				n.Err = cmp.Or(n.Err, err)
				return
			}
			n.Info, n.Err = info, nil
			clocks[i] = Clock{Of: "node " + n.ID, Asked: asked, Answered: time.Now(), Said: time.UnixMicro(n.Number("server_time_usec"))}
		})
	}
	e.examineServers(ctx, overTLS...)
	all.Wait()
	e.clocks = append(e.clocks, clocks...)
	return nodes
}

// askInfo returns the fields of a node's INFO.
func (e *examination) askInfo(ctx context.Context, n etcdfence.NodeInfo) (map[string]string, error) {
	cli, err := e.target.DialNode(n)
	if err != nil {
		return nil, err
	}
	ctx, cancel := briefly(ctx)
	defer cancel()
	context.AfterFunc(ctx, func() { cli.Close() }) // a read does not end with its context
	text, err := cli.Info(ctx).Result()
	if err != nil {
		return nil, cmp.Or(context.Cause(ctx), err)
	}
	fields := map[string]string{}
	for line := range strings.Lines(text) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), ":")
		fields[name] = value
	}
	if fields["node_id"] != n.ID {
		return nil, fmt.Errorf("a different server responds at that address: check the --announce of %s", n.ID)
	}
	return fields, nil
}
