package doctor

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/app/admin"
	"github.com/redoubtdb/redoubt/internal/telemetry/condition"
)

// Shard is a shard's nodes.
type Shard struct {
	Cluster        string
	Number         int
	Primary        string // id of the node that leads; "": none
	Nodes          []Node
	AwaitsRecovery bool // the cluster does, so starting nodes would not help
}

// Node is what a node says of itself, in etcd and when it is asked.
type Node struct {
	etcdfence.NodeInfo
	Info map[string]string // fields of INFO
	Err  error             // why there are none
}

// Number is a field of INFO; 0 if it is not there.
func (n Node) Number(field string) int64 {
	v, _ := strconv.ParseInt(n.Info[field], 10, 64)
	return v
}

// Judge adds the findings on the nodes and their limits.
func (s Shard) Judge(r *Report) {
	before, name := len(*r), fmt.Sprintf("shard %d", s.Number)
	has := func(is func(Node) bool) bool { return slices.ContainsFunc(s.Nodes, is) }
	switch {
	case s.Primary == "" && s.AwaitsRecovery:
		r.flag(condition.NoPrimary, Problem, AreaNodes, name+" has no primary", "Recover the cluster first.")
	case s.Primary == "":
		r.flag(condition.NoPrimary, Problem, AreaNodes, name+" has no primary", "Start its nodes. If they are running, their logs show what they are waiting for.")
	case !has(func(n Node) bool { return n.Role == "replica" && n.ID != s.Primary }):
		r.flag(condition.ReplicaMissing, Warning, AreaNodes, name+" has no replica to fail over to", "Start a node in another availability zone.")
	case has(func(a Node) bool { return a.AZ != "" && has(func(b Node) bool { return b.AZ != "" && b.AZ != a.AZ }) }):
	case has(func(n Node) bool { return n.AZ == "" }):
		r.Add(Unchecked, AreaNodes, "whether "+name+" survives the loss of a zone: the zones of some nodes are unknown", "Set --az on each node.")
	default:
		r.Add(Warning, AreaNodes, "all nodes of "+name+" have the same --az", "Spread them across availability zones, and set --az on each.")
	}
	if has(func(n Node) bool { return n.Version != s.Nodes[0].Version }) {
		r.Add(Warning, AreaNodes, "the nodes of "+name+" run different versions", "Finish the upgrade; `redoubt status` shows each node's version.")
	}
	r.okSince(before, AreaNodes, "%s has %d nodes, and %s is the primary", name, len(s.Nodes), s.Primary)
	s.checkPlacement(r)
	for _, n := range s.Nodes {
		n.judge(r, s.Cluster)
	}
	s.judgeEncryption(r)
}

func (n Node) judge(r *Report, cluster string) {
	if what, do := admin.Quarantine(cluster, n.NodeInfo); what != "" {
		r.flag(condition.NodeQuarantined, Problem, AreaNodes, what, do)
	}
	if what, do := admin.WriteStop(cluster, n.WriteStop); what != "" {
		r.flag(condition.WritesStopped, Warning, AreaNodes, "writes to "+n.ID+" are "+what, do)
	}
	if slow := n.SlowScript; slow.Name != "" {
		r.flag(condition.ScriptBlocksNode, Problem, AreaNodes, fmt.Sprintf("%s is blocked by %s, which started at %s", n.ID, slow, slow.Since.Format(time.RFC3339)),
			"Send "+slow.KillCommand()+" to "+n.Address+", which rolls back its writes. Set script-time-limit to stop such scripts automatically.")
	}
	if n.SnapshotError != "" {
		r.Add(Warning, AreaSnapshots, n.ID+" failed to create a snapshot: "+n.SnapshotError, "Fix the error, or run `redoubt snapshot create` on another machine.")
	}
	if n.Encryption.Waits != "" {
		r.flag(condition.EncryptionBlocked, Warning, AreaNodes, "encryption is blocked on "+n.ID+": "+n.Encryption.Waits, "Give all nodes the same --encryption-key and permission to use it.")
	}
	if n.Err != nil {
		r.flag(condition.ReportMissing, Unchecked, AreaLimits, fmt.Sprintf("limits and clock of %s at %s: %v", n.ID, n.Address, n.Err),
			"Check that the node is running and reachable from this machine. To authenticate, set REDISCLI_AUTH, and --user or --cacert if needed.")
		return
	}
	if n.Info["object_storage"] == "away" {
		r.flag(condition.BucketUnreachable, Problem, AreaStore, n.ID+" cannot access object storage: "+n.Info["object_storage_error"], "Check that node's network and credentials. Writes stop when the primary's log head is full.")
	}
	if lag := time.Duration(n.Number("replica_lag_ms")) * time.Millisecond; lag > 10*time.Second {
		r.flag(condition.ReplicaBehind, Warning, AreaNodes, n.ID+" is "+roughly(lag)+" behind", "Check its connection to etcd and its CPU usage.")
	}
	n.judgeLimits(r)
}

// fewClients is a maxclients that points to the common limit of 1024 open files.
const fewClients = 1000

func (n Node) judgeLimits(r *Report) {
	before := len(*r)
	data, limit, memory := n.Number("used_memory_dataset"), n.Number("maxmemory"), n.Number("total_system_memory")
	use := fmt.Sprintf("%s uses %s of its maxmemory of %s", n.ID, size(data), size(limit))
	keeps := n.Info["maxmemory_policy"] == "noeviction"
	switch {
	case limit == 0 || limit > memory:
		r.Add(Warning, AreaLimits, fmt.Sprintf("%s has no maxmemory below its %s of memory, so the kernel's OOM killer would stop it before it rejects writes", n.ID, size(memory)),
			"Set maxmemory to about 70% of the memory available to the node.")
	case keeps && data >= limit:
		r.flag(condition.MemorySpace, Problem, AreaLimits, use+" and refuses writes", "Raise maxmemory on all nodes, or delete keys.")
	case keeps && data > limit/10*9:
		r.flag(condition.MemorySpace, Warning, AreaLimits, use, "Raise maxmemory on all nodes, or delete keys.")
	}
	clients, most := n.Number("connected_clients"), n.Number("maxclients")
	switch {
	case clients*10 > most*9:
		r.Add(Warning, AreaLimits, fmt.Sprintf("%s has %d of at most %d clients", n.ID, clients, most), "Look for leaked connections with CLIENT LIST, or raise maxclients.")
	case most < fewClients:
		r.Add(Warning, AreaLimits, fmt.Sprintf("%s accepts only %d clients", n.ID, most), "Unless this is intended, raise its open-file limit (LimitNOFILE, ulimit -n).")
	}
	if head, limit := n.Number("head_bytes"), n.Number("head_limit_bytes"); head > limit/2 {
		r.flag(condition.HeadFilling, Warning, AreaLimits, fmt.Sprintf("the log head of %s uses %s of its limit of %s", n.ID, size(head), size(limit)), "Writes stop at the limit: check that uploads to object storage succeed, or raise --head-limit.")
	}
	r.okSince(before, AreaLimits, "%s, and has %d of %d clients", use, clients, most)
}
