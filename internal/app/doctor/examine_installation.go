package doctor

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/app/admin"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdset"
	"github.com/redoubtdb/redoubt/node/observer"
)

// Servers are the machines of `redoubt server`. The methods are called concurrently.
type Servers interface {
	// MemberMetrics returns the metrics of the etcd member with a client URL, and its machine's time, or zero values.
	MemberMetrics(ctx context.Context, url string) (page string, now time.Time)
	// CheckConditions is that of s3segments.Shard, but needs no cluster.
	CheckConditions(context.Context) error
}

// ExamineInstallation is Examine for any number of clusters in t's etcd and bucket. It checks what they share once.
// t.Servers must be set, and t.Cluster need not exist.
func ExamineInstallation(ctx context.Context, t Target, clusters []admin.Cluster, o Options) (Report, error) {
	e := &examination{Options: o, target: t, headLimits: map[string]int64{}}
	e.step("checking etcd")
	etcd := e.lookAtMainEtcd(ctx)
	e.examineStore(ctx)
	if etcd.Err != nil {
		clusters = nil
		e.report.Add(Unchecked, AreaNodes, "nodes, limits, log and snapshots", "Run doctor again when etcd is available.")
	}
	for _, c := range clusters {
		before := len(e.report)
		if e.target.Cluster = c; c.Name != t.Name && e.target.StoreErr == nil {
			e.examineRules(ctx)
		}
		if err := e.examineShards(ctx); err != nil {
			e.report.Add(Unchecked, AreaNodes, "nodes, limits, log and snapshots: "+err.Error(), "Run doctor again when etcd is available.")
		}
		e.examineAdditionalEtcds(ctx)
		for i := before; i < len(e.report); i++ {
			e.report[i].Cluster = c.Name
		}
	}
	etcd.HeadLimit = e.headLimits[etcdset.Main]
	etcd.Judge(&e.report)
	e.examineThisMachine(etcd)
	return e.report, ctx.Err()
}

// examineRules finds lifecycle rules that cover only the current cluster.
func (e *examination) examineRules(ctx context.Context) {
	ctx, cancel := briefly(ctx)
	defer cancel()
	s := Store{URL: e.target.Store.URL("")}
	s.Rules, s.RulesErr = e.target.Store.HarmfulRules(ctx)
	s.checkRules(&e.report)
}

// askVitals gives each node either an error, or its clock and the fields of INFO that the checks read. It needs no login.
func (e *examination) askVitals(ctx context.Context, nodes []Node, clocks Clocks) {
	var registered []etcdfence.NodeInfo
	for _, n := range nodes {
		registered = append(registered, n.NodeInfo)
	}
	o, asked := observer.New(e.target.Shard(0).Fence), time.Now()
	defer o.Close()
	for i, a := range o.Vitals(ctx, registered) {
		n, v := &nodes[i], a.Vitals
		if n.Err = a.Err; a.Err == nil && v == nil {
			n.Err = errors.New("it runs an earlier version, which reports them only after a login")
		}
		if n.Err != nil {
			continue
		}
		clocks[i] = Clock{Of: "node " + n.ID, Asked: asked, Answered: time.Now(), Said: v.Time}
		n.Info = map[string]string{"maxmemory_policy": v.Policy, "snapshots_by": "control plane"}
		for field, value := range map[string]int64{
			"used_memory_dataset": v.DataBytes, "maxmemory": a.MaxMemory, "total_system_memory": v.SystemMemory,
			"connected_clients": v.Clients, "maxclients": v.MaxClients,
			"head_bytes": v.HeadBytes, "head_limit_bytes": a.HeadLimit, "replica_lag_ms": v.Lag.Milliseconds(),
		} {
			n.Info[field] = fmt.Sprint(value)
		}
		if v.StoreError != "" {
			n.Info["object_storage"], n.Info["object_storage_error"] = "away", v.StoreError
		}
	}
}
