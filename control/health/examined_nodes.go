package health

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/jobs/admin"
)

// reviewShard checks how a shard's nodes are set up. checkShard has already checked whether they work.
func (s subject) reviewShard(c Cluster, shard admin.ShardStatus) {
	nodes := slices.DeleteFunc(slices.Clone(c.Nodes), func(n Node) bool { return n.Shard != shard.Shard })
	before, primary := s.count(), ""
	if shard.Leader != nil {
		primary = shard.Leader.ID
	}
	redundant := primary != "" && len(nodes) > 1 && !s.found(condition.ReplicaMissing, condition.ReportMissing)
	if redundant {
		s.checkNodeZones(nodes)
	}
	if slices.ContainsFunc(nodes, func(n Node) bool { return n.Version != nodes[0].Version }) {
		s.add(condition.VersionsDiffer, warning, "the nodes of %s run different versions", s.part)
	}
	if redundant {
		s.passSince(before, "%s has %d nodes, and %s is the primary", s.part, len(nodes), primary)
	}
	s.checkLocation(primary, nodes)
	s.under(condition.AreaSnapshots).reviewSnapshots(nodes)
	for _, n := range nodes {
		if a := n.Answer; a.Err == nil && a.Vitals != nil && !a.Busy {
			s.under(condition.AreaLimits).reviewLimits(n, n.ID == primary)
		}
	}
}

// reviewSnapshots looks at every node, because any of them may take the next automatic snapshot.
func (s subject) reviewSnapshots(nodes []Node) {
	var plain []string
	for _, n := range nodes {
		if n.Encryption.MasterKey != "" && !n.Encryption.Snapshots {
			plain = append(plain, n.ID)
		}
	}
	if len(plain) > 0 {
		s.add(condition.SnapshotsUnencrypted, warning,
			"automatic snapshots of %s are stored in plain text: --encrypt-snapshots is off on %s", s.part, strings.Join(plain, ", "))
	}
}

// reviewLimits is called on the subject of the node's shard.
func (s subject) reviewLimits(n Node, primary bool) {
	reached := []string{condition.MemorySpace, condition.HeadFilling, condition.SealingStalled, condition.ClientsRefused}
	shard, s := s, s.in(n.ID)
	before, v, limit := s.count(), n.Answer.Vitals, n.Answer.MaxMemory
	use := fmt.Sprintf("%s uses %s of its maxmemory of %s", n.ID, size(v.DataBytes), size(limit))
	switch {
	case limit == 0 || limit > v.SystemMemory:
		s.add(condition.LimitsUnsafe, warning, "%s has no maxmemory below its %s of memory, so the kernel's OOM killer would stop it before it rejects writes", n.ID, size(v.SystemMemory))
	case !primary && v.Policy == "noeviction" && v.DataBytes >= limit && !shard.found(condition.MemorySpace):
		s.advise(condition.LimitsUnsafe, warning, use+", so it would reject writes after a failover", "Give all nodes the same maxmemory.")
	}
	switch {
	case v.Clients*100 > v.MaxClients*condition.ClientsUsedPercent:
		s.add(condition.ClientsNearLimit, warning, "%s has %d of at most %d clients", n.ID, v.Clients, v.MaxClients)
	case v.MaxClients < condition.FewClients:
		s.advise(condition.LimitsUnsafe, warning, fmt.Sprintf("%s accepts only %d clients", n.ID, v.MaxClients), "Unless this is intended, raise maxclients, or the open-file limit that caps it (LimitNOFILE, ulimit -n).")
	}
	if !s.found(reached...) && !shard.found(reached...) {
		s.passSince(before, "%s, and has %d of %d clients", use, v.Clients, v.MaxClients)
	}
}

// checkDialect warns if a cluster's nodes differ in module-dialect, or if their clients expect the other one.
func (s subject) checkDialect(nodes []Node) {
	valkey := slices.IndexFunc(nodes, func(n Node) bool { return n.Dialect.Valkey })
	redis := slices.IndexFunc(nodes, func(n Node) bool { return !n.Dialect.Valkey })
	switch mismatch := slices.IndexFunc(nodes, func(n Node) bool { return n.Dialect.Mismatch }); {
	case valkey >= 0 && redis >= 0:
		s.advise(condition.DialectMismatch, warning, fmt.Sprintf("node %s has module-dialect valkey, and node %s does not", nodes[valkey].ID, nodes[redis].ID),
			"Set the same on all nodes, or a failover changes the results of JSON and search commands.")
	case mismatch >= 0:
		s.advise(condition.DialectMismatch, warning, fmt.Sprintf("a client library of Valkey sends JSON or search commands to node %s, which follows Redis", nodes[mismatch].ID),
			"If the application was written for Valkey or MemoryDB, set the parameter module-dialect to valkey.")
	}
}

// reviewDefaults warns of a cluster that has the first defaults without having chosen them.
func (s subject) reviewDefaults(c spec.Cluster) {
	if c.DefaultsVersion != 0 {
		return
	}
	text := "cluster " + c.Name + " has version 1 of the defaults: its maxmemory leaves no room for the program"
	if c.ClusterMode != spec.ModeEnabled {
		text += ", and follow-etcd-leader is off unless its parameter group sets it"
	}
	s.advise(condition.LimitsUnsafe, warning, text, fmt.Sprintf(
		"If each shard's data fits in %s, run `redoubt cluster update %s --defaults-version %d`, which restarts the nodes one at a time. "+
			"--defaults-version 1 keeps the settings and ends this warning.", spec.MaxMemory(spec.NewestDefaults, c.NodeMemory).Human(), c.Name, spec.NewestDefaults))
}

// ErrLogin marks the error in the Answer of a node that doctor could not ask as a client either.
var ErrLogin = errors.New("cannot read its INFO")

func (s subject) reportLogin(n Node) {
	s.under(condition.AreaLimits).unchecked(fmt.Sprintf("limits and clock of %s at %s: %v", n.ID, n.Address, n.Answer.Err),
		"Check that the node is running and reachable from this machine. To authenticate, set REDISCLI_AUTH, and --user or --cacert if needed.")
}
