package doctor

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/app/admin"
	"github.com/redoubtdb/redoubt/internal/app/reshard"
	"github.com/redoubtdb/redoubt/internal/telemetry/condition"
)

// The alert rules have the same thresholds, where they check the same.
const (
	// A shard is overloaded if it exceeds the mean by both a factor and an amount.
	memoryFactor, memoryExcess = 1.25, 64 << 20
	loadFactor, loadExcess     = 1.5, 1000
	// A slot is hot if it gets this many commands per second, and more than half of its shard's.
	hotSlotRate = 1000

	stuckAfter   = 10 * time.Minute
	manyAttempts = 4
)

// Sharding is a sharded cluster as a whole.
type Sharding struct {
	Status     *admin.Status       // of all shards, see admin.Cluster.Overview
	Resharding *reshard.Unfinished // nil: none
	Examined   []int               // the shards whose nodes have findings of their own
	OneMachine bool                // it is meant to run on one machine
}

// Judge adds the findings on slots, placement, balance and moves.
func (s Sharding) Judge(r *Report) {
	s.checkSlots(r)
	if !s.OneMachine {
		s.checkCrowding(r, "host", hostOf)
		s.checkCrowding(r, "zone", func(n admin.NodeStatus) string { return n.AZ })
	}
	s.checkBalance(r)
	s.checkResharding(r)
	for _, m := range s.Status.Migrations {
		checkMove(r, m)
	}
}

// owners returns the shards that have slots.
func (s Sharding) owners() []admin.ShardStatus {
	return slices.DeleteFunc(slices.Clone(s.Status.Shards), func(shard admin.ShardStatus) bool { return shard.Membership.Slots.Empty() })
}

func replicasOf(shard admin.ShardStatus) []admin.NodeStatus {
	return slices.DeleteFunc(slices.Clone(shard.Nodes), func(n admin.NodeStatus) bool { return n.Role != "replica" || n.ID == shard.Leader.ID })
}

func (s Sharding) checkSlots(r *Report) {
	before, owners := len(*r), s.owners()
	if slots := s.Status.Unreachable; !slots.Empty() {
		r.Add(Problem, AreaShards, fmt.Sprintf("%d slots have no owner among the shards whose etcd is available: %s", slots.Len(), slots),
			"Restore the etcd clusters that are reported as unavailable.")
	}
	if unowned := s.Status.Unowned; !unowned.Empty() {
		r.flag(condition.SlotsUnserved, Problem, AreaShards, fmt.Sprintf("%d slots have no owner: %s", unowned.Len(), unowned),
			"Start the nodes of every shard: the target of a move needs a primary to take over its slots. `redoubt status` shows the moves.")
	}
	for _, shard := range owners {
		slots := shard.Membership.Slots.Len()
		switch {
		case shard.Leader == nil:
			r.flag(condition.NoPrimary, Problem, AreaShards, fmt.Sprintf("the %d slots of shard %d are unavailable, because it has no primary", slots, shard.Shard),
				fmt.Sprintf("Start its nodes, with --cluster-enabled --shard %d. If they are running, their logs show what they are waiting for.", shard.Shard))
		case shard.Membership.Recovering:
			r.flag(condition.SlotsUnserved, Problem, AreaShards, fmt.Sprintf("shard %d was recovered, and holds requests for its %d slots until all other shards have acknowledged that", shard.Shard, slots),
				"Make sure that every shard has a primary.")
		}
	}
	r.okSince(before, AreaShards, "every slot has an owner with a primary; shards with slots: %d", len(owners))
	for _, shard := range owners {
		if shard.Leader != nil && len(replicasOf(shard)) == 0 && !slices.Contains(s.Examined, shard.Shard) {
			r.Add(Warning, AreaShards, fmt.Sprintf("shard %d has no replica to fail over to", shard.Shard), "Start a node in another availability zone.")
		}
	}
}

func hostOf(n admin.NodeStatus) string {
	host, _, _ := net.SplitHostPort(n.Address) // an invalid address has no known host
	return host
}

// checkCrowding reports the hosts or zones with over one and a half times their share of the primaries.
func (s Sharding) checkCrowding(r *Report, kind string, placeOf func(admin.NodeStatus) string) {
	led, total := map[string][]admin.ShardStatus{}, 0 // by every place that has a node
	for _, shard := range s.owners() {
		for _, n := range shard.Nodes {
			place := placeOf(n)
			if place == "" {
				continue
			}
			shards := led[place]
			if shard.Leader != nil && n.ID == shard.Leader.ID {
				shards, total = append(shards, shard), total+1
			}
			led[place] = shards
		}
	}
	for _, place := range slices.Sorted(maps.Keys(led)) {
		count, share := len(led[place]), (total+len(led)-1)/len(led)
		if count < 2 || len(led) > 1 && count <= share+share/2 {
			continue
		}
		do, fewest := fmt.Sprintf("Spread the replicas of these shards over more %ss, then use `redoubt failover --shard N --to NODE`.", kind), count-1
		for _, shard := range led[place] {
			for _, n := range replicasOf(shard) {
				if there, known := led[placeOf(n)]; known && len(there) < fewest {
					do, fewest = fmt.Sprintf("Run `redoubt failover --shard %d --to %s`, then run doctor again.", shard.Shard, n.ID), len(there)
				}
			}
		}
		r.Add(Warning, AreaShards, fmt.Sprintf("%s %s has %d of the %d primaries, which would all fail with it", kind, place, count, total), do)
	}
}

func (s Sharding) checkBalance(r *Report) {
	before, owners := len(*r), s.owners()
	var bytes int64
	var load float64
	measured, sampled := s.Status.Etcds.Err() == nil, true
	for _, shard := range owners {
		u := shard.Usage
		if shard.UsageError != "" {
			r.Add(Unchecked, AreaShards, fmt.Sprintf("memory and load of shard %d: %s", shard.Shard, shard.UsageError),
				"Run doctor on a machine that reaches the nodes' client ports, with etcd credentials that `redoubt reshard` could use.")
		}
		if u == nil {
			measured = false
			continue
		}
		if bytes += u.Bytes; u.Load == nil {
			sampled = false
			continue
		}
		if load += u.Load.CommandsPerSecond; hasHotSlot(u.Load) && len(owners) > 1 {
			hot := u.Load.Busiest[0]
			r.Add(Warning, AreaShards, fmt.Sprintf("slot %d is hot: it gets %.0f of the %.0f commands per second of shard %d", hot.Slot, hot.CommandsPerSecond, u.Load.CommandsPerSecond, shard.Shard),
				fmt.Sprintf("Resharding cannot split a slot. List its keys with CLUSTER GETKEYSINSLOT %d 20 on the primary, then spread them over more hash tags, or read them from replicas.", hot.Slot))
		}
	}
	if !measured || len(owners) < 2 || s.Resharding != nil {
		return
	}
	meanBytes, meanLoad := bytes/int64(len(owners)), load/float64(len(owners))
	for _, shard := range owners {
		u := shard.Usage
		if float64(u.Bytes) > memoryFactor*float64(meanBytes) && u.Bytes-meanBytes > memoryExcess {
			do := "Run `redoubt reshard --rebalance memory`."
			if l := u.Largest; l != nil && l.Bytes > meanBytes {
				do = fmt.Sprintf("Slot %d alone has %s, and resharding cannot split a slot. Spread its keys over more hash tags, then run `redoubt reshard --rebalance memory`.", l.Slot, size(l.Bytes))
			}
			r.Add(Warning, AreaShards, fmt.Sprintf("memory is unbalanced: shard %d has %s in %d keys, and the mean is %s", shard.Shard, size(u.Bytes), u.Keys, size(meanBytes)), do)
		}
		if sampled && !hasHotSlot(u.Load) && u.Load.CommandsPerSecond > max(loadFactor*meanLoad, meanLoad+loadExcess) {
			r.Add(Warning, AreaShards, fmt.Sprintf("load is unbalanced: shard %d executes %.0f commands per second, and the mean is %.0f", shard.Shard, u.Load.CommandsPerSecond, meanLoad),
				"If that lasts, run `redoubt reshard --rebalance load`.")
		}
	}
	r.okSince(before, AreaShards, "no shard has much more than the mean of %s", size(meanBytes))
}

func hasHotSlot(l *admin.Load) bool {
	return len(l.Busiest) > 0 && l.Busiest[0].CommandsPerSecond > max(hotSlotRate, l.CommandsPerSecond/2)
}

func (s Sharding) checkResharding(r *Report) {
	job := s.Resharding
	if job == nil {
		return
	}
	text := fmt.Sprintf("a resharding is unfinished, with %d of %d slots moved", job.Slots, job.TotalSlots)
	switch {
	case job.Abandoned:
		r.Add(Warning, AreaShards, text+", and no coordinator is running it", "Run `redoubt reshard --resume`, or `redoubt reshard --cancel`.")
	case job.Waiting != "":
		r.ok(AreaShards, "%s; it is waiting for %s", text, job.Waiting)
	default:
		r.ok(AreaShards, "%s", text)
	}
}

func checkMove(r *Report, m admin.Migration) {
	const orCancel = " To give up, run `redoubt reshard --cancel`."
	name := fmt.Sprintf("the move of %d slots from shard %d to shard %d", m.Slots.Len(), m.Source, m.Target)
	stalled := time.Duration(m.StalledSeconds) * time.Second
	switch {
	case m.Phase == etcdfence.MoveDone || m.Cancelled && m.Phase == etcdfence.MoveAborted:
	case m.Phase == etcdfence.MoveAborted:
		r.Add(Warning, AreaShards, name+" was aborted: "+m.Reason, "Fix the cause. If `redoubt reshard` has exited, run it with --resume."+orCancel)
	case stalled > stuckAfter:
		text := fmt.Sprintf("%s is stuck: it has made no progress for %s in phase %s", name, roughly(stalled), m.Phase)
		if m.Waiting != "" {
			text += ": " + m.Waiting
		}
		r.Add(Warning, AreaShards, text, "Check that both shards have a primary and can write to object storage, and read the log of the target's primary."+orCancel)
	case m.Attempts >= manyAttempts:
		r.Add(Warning, AreaShards, fmt.Sprintf("%s is aborted repeatedly, and has had %d attempts: %s", name, m.Attempts, cmp.Or(m.Reason, "the log of the source's primary has the reasons")),
			"Look for failovers, FLUSHALL or FLUSHDB on either shard, and for an overloaded target."+orCancel)
	}
}
