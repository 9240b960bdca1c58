package health

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/jobs/admin"
	"github.com/redoubtdb/redoubt/jobs/reshard"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
)

// threeShards is a healthy cluster on three hosts, each in its own zone. Shard N has the primary pN and the replica rN.
func threeShards() Sharding {
	s := Sharding{Status: &admin.Status{}}
	for i, slots := range slot.Split(3) {
		node := func(id, role string, place int) admin.NodeStatus {
			return admin.NodeStatus{ID: fmt.Sprint(id, i), Role: role, Address: fmt.Sprintf("h%d:%d", place, 7000+i), AZ: fmt.Sprint("z", place)}
		}
		s.Status.Shards = append(s.Status.Shards, admin.ShardStatus{
			Shard: i, Membership: &admin.Membership{State: etcdfence.Active, Slots: slot.SetOf(slots)},
			Leader: &admin.LeaderStatus{Primary: admin.Primary{ID: fmt.Sprint("p", i)}},
			Nodes:  []admin.NodeStatus{node("p", "primary", i), node("r", "replica", (i+1)%3)},
			Usage:  &admin.Usage{Bytes: 1 << 30, Load: &admin.Load{CommandsPerSecond: 2000, Busiest: []admin.SlotUsage{{Slot: 7, CommandsPerSecond: 1000}}}},
		})
	}
	return s
}

func TestSharding(t *testing.T) {
	type shards = []admin.ShardStatus
	move := func(m admin.Migration) func(*Sharding, shards) {
		m.Slots, m.Target = slot.SetOf(slot.Split(4)[0]), 1
		return func(s *Sharding, _ shards) { s.Status.Migrations = []admin.Migration{m} }
	}
	oneHost := func(_ *Sharding, all shards) {
		for _, shard := range all {
			shard.Nodes[0].Address, shard.Nodes[1].Address = "[::1]:1", "[::1]:2"
		}
	}
	for name, c := range map[string]struct {
		change func(*Sharding, shards)
		want   []string // the parts of each finding that is not OK, separated by *
	}{
		"healthy":       {func(*Sharding, shards) {}, nil},
		"unowned slots": {func(s *Sharding, _ shards) { s.Status.Unowned.Add(9) }, []string{"critical*no owner: 9"}},
		"no primary": {func(_ *Sharding, all shards) { all[1].Leader, all[1].Usage = nil, nil },
			[]string{"critical*shard 1 has no primary", "critical*slots of shard 1 are unavailable"}},
		"no primary and no slots": {func(s *Sharding, all shards) {
			s.Status.Shards = append(all, admin.ShardStatus{Shard: 3, Membership: &admin.Membership{State: etcdfence.Joining}})
		}, nil},
		"recovering": {func(_ *Sharding, all shards) { all[2].Membership.Recovering = true }, []string{"critical*shard 2 holds requests"}},
		"no replica": {func(_ *Sharding, all shards) { all[2].Nodes[1].Role = "loading" }, []string{"warning*shard 2 has no replica"}},
		"crowded after a failover": {func(_ *Sharding, all shards) {
			all[0].Leader.ID, all[0].Nodes[0].Role, all[0].Nodes[1].Role = "r0", "replica", "primary"
		}, []string{"warning*host h1 has 2 of the 3*--shard 0 --to p0", "warning*zone z1 has 2 of the 3*--shard 0 --to p0"}},
		"one host":            {oneHost, []string{"warning*host ::1 has 3 of the 3*Spread the replicas"}},
		"one host, by design": {func(s *Sharding, all shards) { oneHost(s, all); s.OneMachine = true }, nil},
		"memory":              {func(_ *Sharding, all shards) { all[1].Usage.Bytes *= 2 }, []string{"warning*memory is unbalanced: shard 1*--rebalance memory"}},
		"memory of one slot": {func(_ *Sharding, all shards) {
			all[1].Usage.Bytes, all[1].Usage.Largest = 4<<30, &admin.SlotUsage{Slot: 6000, Bytes: 3 << 30}
		}, []string{"warning*memory is unbalanced*Slot 6000 alone"}},
		"little memory": {func(_ *Sharding, all shards) {
			all[0].Usage.Bytes, all[1].Usage.Bytes, all[2].Usage.Bytes = 60<<20, 0, 0
		}, nil},
		"memory during a resharding": {func(s *Sharding, all shards) { all[1].Usage.Bytes, s.Resharding = 0, &reshard.Unfinished{} }, nil},
		"load":                       {func(_ *Sharding, all shards) { all[1].Usage.Load.CommandsPerSecond = 9000 }, []string{"warning*load is unbalanced: shard 1*--rebalance load"}},
		"hot slot": {func(_ *Sharding, all shards) {
			all[0].Usage.Load.CommandsPerSecond, all[0].Usage.Load.Busiest[0].CommandsPerSecond = 9000, 8000
		}, []string{"warning*slot 7 is hot*shard 0*GETKEYSINSLOT 7"}},
		"not sampled": {func(_ *Sharding, all shards) { all[0].Usage.Load = nil }, nil},
		"no answer":   {func(_ *Sharding, all shards) { all[0].Usage, all[0].UsageError = nil, "refused" }, []string{"unknown*shard 0: refused"}},
		"abandoned":   {func(s *Sharding, _ shards) { s.Resharding = &reshard.Unfinished{Abandoned: true} }, []string{"warning*no coordinator*--resume"}},
		"copying":     {move(admin.Migration{Phase: etcdfence.MoveCopying, Attempts: 3, StalledSeconds: 600}), nil},
		"stuck": {move(admin.Migration{Phase: etcdfence.MoveCopying, StalledSeconds: 601, MoveProgress: etcdfence.MoveProgress{Waiting: "no bucket"}}),
			[]string{"warning*4096 slots from shard 0 to shard 1 is stuck*10m1s*no bucket"}},
		"repeated":  {move(admin.Migration{Phase: etcdfence.MovePending, Attempts: 4, Reason: "flushed"}), []string{"warning*4 attempts: flushed"}},
		"aborted":   {move(admin.Migration{Phase: etcdfence.MoveAborted, Reason: "no memory"}), []string{"warning*was aborted: no memory*--resume"}},
		"cancelled": {move(admin.Migration{Phase: etcdfence.MoveAborted, Cancelled: true}), nil},
		"done":      {move(admin.Migration{Phase: etcdfence.MoveDone, Attempts: 9, StalledSeconds: 9000}), nil},
	} {
		s := threeShards()
		c.change(&s, s.Status.Shards)
		report := failedChecks(shardedFacts(s))
		if !slices.EqualFunc(report, c.want, func(f Check, want string) bool {
			return f.Advice != "" && f.Area == condition.AreaShards && !slices.ContainsFunc(strings.Split(want, "*"), func(part string) bool { return !strings.Contains(fmt.Sprint(f), part) })
		}) {
			t.Errorf("%s: %v, want %q", name, report, c.want)
		}
	}
}

func TestCrowdingAdvisesNoFailoverToAnUnfitServer(t *testing.T) {
	s := threeShards()
	crowded := &s.Status.Shards[0]
	crowded.Leader.ID, crowded.Nodes[0].Role, crowded.Nodes[1].Role = "r0", "replica", "primary"
	f := shardedFacts(s)
	f.Unmanaged[0].Processes = []Process{{Assignment: fleet.Assignment{Node: "p0"}, Machine: "a"}}
	f.Fleet = &Fleet{Elected: true, Hosts: map[string]spec.Host{"a": {Unfit: &spec.Unfitness{NoBucket: "no route"}}}}

	found := slices.DeleteFunc(failedChecks(f), func(c Check) bool { return c.Code != condition.NodesCrowded })
	if len(found) == 0 {
		t.Fatal("the crowding is not reported")
	}
	for _, c := range found {
		if strings.Contains(c.Advice, "redoubt failover") || !strings.Contains(c.Advice, "Repair server a") || !strings.Contains(c.Advice, "no route") {
			t.Errorf("the advice is %q", c.Advice)
		}
	}
}

// shardedFacts are those of an examination that has selected none of the shards, and so covers only the whole.
func shardedFacts(s Sharding) Facts {
	f := Facts{Now: now}
	c := f.Cluster("shop")
	c.Live, c.Examination, c.Selection = s.Status, &Examination{Sharding: &s}, clusterlog.Selection{Only: true, Shard: 9}
	for _, shard := range s.Status.Shards {
		for _, n := range shard.Nodes {
			c.Nodes = append(c.Nodes, Node{NodeInfo: etcdfence.NodeInfo{ID: n.ID, Role: n.Role, Shard: shard.Shard}})
		}
	}
	return f
}

func inThreeShards(change func(*admin.Status)) func(*fixture) {
	return func(f *fixture) {
		s := threeShards()
		change(s.Status)
		f.Facts = shardedFacts(s)
	}
}

var _ = register([]deriveCase{
	{"large shard", "warning ShardsUnbalanced shop", inThreeShards(func(s *admin.Status) { s.Shards[0].Usage.Bytes *= 2 })},
	{"hot slot", "warning HotSlot shop", inThreeShards(func(s *admin.Status) { s.Shards[0].Usage.Load.Busiest[0].CommandsPerSecond++ })},
	{"stuck move", "warning MoveStuck shop", inThreeShards(func(s *admin.Status) { s.Migrations = []admin.Migration{{StalledSeconds: 601}} })},
})
