package health

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/jobs/admin"
	"github.com/redoubtdb/redoubt/jobs/reshard"
)

// Sharding is a sharded cluster as a whole.
type Sharding struct {
	Status     *admin.Status       // of all shards, see admin.Cluster.Overview
	Resharding *reshard.Unfinished // nil: none
	OneMachine bool                // it is meant to run on one machine
}

func (g Sharding) check(s subject, c Cluster) {
	g.checkSlots(s)
	if !g.OneMachine {
		g.checkCrowding(s, c, "host", hostOf)
		g.checkCrowding(s, c, "zone", func(n admin.NodeStatus) string { return n.AZ })
	}
	g.checkBalance(s)
	g.checkResharding(s)
	for _, m := range g.Status.Migrations {
		checkMove(s, m)
	}
}

// owners returns the shards that have slots.
func (g Sharding) owners() []admin.ShardStatus {
	return slices.DeleteFunc(slices.Clone(g.Status.Shards), func(shard admin.ShardStatus) bool { return shard.Membership.Slots.Empty() })
}

func replicasOf(shard admin.ShardStatus) []admin.NodeStatus {
	return slices.DeleteFunc(slices.Clone(shard.Nodes), func(n admin.NodeStatus) bool { return n.Role != "replica" || n.ID == shard.Leader.ID })
}

// checkSlots adds the effect on the slots to what checkShard has found.
func (g Sharding) checkSlots(s subject) {
	before, owners := s.count(), g.owners()
	if slots := g.Status.Unreachable; !slots.Empty() {
		s.advise(condition.SlotsUnserved, critical, fmt.Sprintf("%d slots have no owner among the shards whose etcd is available: %s", slots.Len(), slots),
			"Restore the etcd clusters that are reported as unavailable.")
	}
	served := g.Status.Unowned.Empty()
	for _, shard := range owners {
		served = served && shard.Leader != nil && !shard.Membership.Recovering
		s.in(fmt.Sprint("shard ", shard.Shard)).restate(condition.NoPrimary,
			fmt.Sprintf("the %d slots of shard %d are unavailable, because it has no primary", shard.Membership.Slots.Len(), shard.Shard))
	}
	if served {
		s.passSince(before, "every slot has an owner with a primary; shards with slots: %d", len(owners))
	}
}

func hostOf(n admin.NodeStatus) string {
	host, _, _ := net.SplitHostPort(n.Address) // an invalid address has no known host
	return host
}

// checkCrowding reports the hosts or zones with over one and a half times their share of the primaries.
func (g Sharding) checkCrowding(s subject, c Cluster, kind string, placeOf func(admin.NodeStatus) string) {
	led, total := map[string][]admin.ShardStatus{}, 0 // by every place that has a node
	for _, shard := range g.owners() {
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
		spread, fewest := fmt.Sprintf("Spread the replicas of these shards over more %ss, then use `redoubt failover --shard N --to NODE`.", kind), count-1
		var failover, repair string
		for _, shard := range led[place] {
			for _, n := range replicasOf(shard) {
				there, known := led[placeOf(n)]
				if !known || len(there) >= fewest {
					continue
				}

				machine := c.machineOf(n.ID)
				if mark := s.hosts[machine].Unfit; mark != nil {
					repair = fmt.Sprintf("Repair server %s first, then run doctor again. Its replicas cannot take over, because %s.", machine, mark.Reason())
					continue
				}
				failover = fmt.Sprintf("Run `redoubt failover --shard %d --to %s`, then run doctor again.", shard.Shard, n.ID)
				fewest = len(there)
			}
		}
		s.advise(condition.NodesCrowded, warning, fmt.Sprintf("%s %s has %d of the %d primaries, which would all fail with it", kind, place, count, total), cmp.Or(failover, repair, spread))
	}
}

func (g Sharding) checkBalance(s subject) {
	before, owners := s.count(), g.owners()
	var bytes int64
	var load float64
	measured, sampled := g.Status.Etcds.Err() == nil, true
	for _, shard := range owners {
		u := shard.Usage
		if shard.UsageError != "" {
			s.unchecked(fmt.Sprintf("memory and load of shard %d: %s", shard.Shard, shard.UsageError),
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
			s.advise(condition.HotSlot, warning, fmt.Sprintf("slot %d is hot: it gets %.0f of the %.0f commands per second of shard %d", hot.Slot, hot.CommandsPerSecond, u.Load.CommandsPerSecond, shard.Shard),
				fmt.Sprintf("Resharding cannot split a slot. List its keys with CLUSTER GETKEYSINSLOT %d 20 on the primary, then spread them over more hash tags, or read them from replicas.", hot.Slot))
		}
	}
	if !measured || len(owners) < 2 || g.Resharding != nil {
		return
	}
	meanBytes, meanLoad := bytes/int64(len(owners)), load/float64(len(owners))
	for _, shard := range owners {
		u := shard.Usage
		if float64(u.Bytes) > condition.UnbalancedMemoryFactor*float64(meanBytes) && u.Bytes-meanBytes > condition.UnbalancedMemoryExcess {
			do := "Run `redoubt reshard --rebalance memory`."
			if l := u.Largest; l != nil && l.Bytes > meanBytes {
				do = fmt.Sprintf("Slot %d alone has %s, and resharding cannot split a slot. Spread its keys over more hash tags, then run `redoubt reshard --rebalance memory`.", l.Slot, size(l.Bytes))
			}
			s.advise(condition.ShardsUnbalanced, warning, fmt.Sprintf("memory is unbalanced: shard %d has %s in %d keys, and the mean is %s", shard.Shard, size(u.Bytes), u.Keys, size(meanBytes)), do)
		}
		if sampled && !hasHotSlot(u.Load) && u.Load.CommandsPerSecond > max(condition.UnbalancedLoadFactor*meanLoad, meanLoad+condition.UnbalancedLoadExcess) {
			s.advise(condition.ShardsUnbalanced, warning, fmt.Sprintf("load is unbalanced: shard %d executes %.0f commands per second, and the mean is %.0f", shard.Shard, u.Load.CommandsPerSecond, meanLoad),
				"If that lasts, run `redoubt reshard --rebalance load`.")
		}
	}
	s.passSince(before, "no shard has much more than the mean of %s", size(meanBytes))
}

func hasHotSlot(l *admin.Load) bool {
	return len(l.Busiest) > 0 && l.Busiest[0].CommandsPerSecond > max(condition.HotSlotRate, l.CommandsPerSecond/2)
}

func (g Sharding) checkResharding(s subject) {
	job := g.Resharding
	if job == nil {
		return
	}
	text := fmt.Sprintf("a resharding is unfinished, with %d of %d slots moved", job.Slots, job.TotalSlots)
	switch {
	case job.Abandoned:
		s.advise(condition.ReshardingUnfinished, warning, text+", and no coordinator is running it", "Run `redoubt reshard --resume`, or `redoubt reshard --cancel`.")
	case job.Waiting != "":
		s.pass("%s; it is waiting for %s", text, job.Waiting)
	default:
		s.pass("%s", text)
	}
}

func checkMove(s subject, m admin.Migration) {
	const orCancel = " To give up, run `redoubt reshard --cancel`."
	name := fmt.Sprintf("the move of %d slots from shard %d to shard %d", m.Slots.Len(), m.Source, m.Target)
	stalled := time.Duration(m.StalledSeconds) * time.Second
	switch {
	case m.Phase == etcdfence.MoveDone || m.Cancelled && m.Phase == etcdfence.MoveAborted:
	case m.Phase == etcdfence.MoveAborted:
		s.advise(condition.MoveStuck, warning, name+" was aborted: "+m.Reason, "Fix the cause. If `redoubt reshard` has exited, run it with --resume."+orCancel)
	case stalled > condition.MoveStuckAfter:
		text := fmt.Sprintf("%s is stuck: it has made no progress for %s in phase %s", name, roughly(stalled), m.Phase)
		if m.Waiting != "" {
			text += ": " + m.Waiting
		}
		s.advise(condition.MoveStuck, warning, text, "Check that both shards have a primary and can write to object storage, and read the log of the target's primary."+orCancel)
	case m.Attempts >= condition.ManyMoveAttempts:
		s.advise(condition.MoveStuck, warning, fmt.Sprintf("%s is aborted repeatedly, and has had %d attempts: %s", name, m.Attempts, cmp.Or(m.Reason, "the log of the source's primary has the reasons")),
			"Look for failovers, FLUSHALL or FLUSHDB on either shard, and for an overloaded target."+orCancel)
	}
}
