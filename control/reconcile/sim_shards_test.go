package reconcile

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/etcdfence"
)

// simSharding models the topology, the resharding job and a second etcd. Slots are not modelled.
type simSharding struct {
	topology   *etcdfence.Topology
	resharding Resharding
	stepsLeft  int
	inSecond   map[int]bool // the shards that live in the second etcd
	draining   bool         // it is being retired
	outage     bool         // the control plane cannot reach it
}

func (s *sim) hidden(shard int) bool { return s.outage && s.inSecond[shard] }

func (s *sim) addShard(state etcdfence.ShardState) {
	n := len(s.topology.Shards)
	s.topology.Shards = append(s.topology.Shards, etcdfence.ShardEntry{Number: n, State: state})
	s.shards[n], s.inSecond[n] = &modelShard{initialized: state == etcdfence.Joining}, n%2 == 1 && !s.draining
}

// createShards is the job that initializes a cluster.
func (s *sim) createShards(a StartJob) {
	if s.topology == nil && a.Shards > 1 {
		s.topology = new(etcdfence.Topology)
		for range a.Shards {
			s.addShard(etcdfence.Active)
		}
	}
	s.jobs[a.Key] = Job{Running: true}
	for _, n := range s.topology.Members() {
		if s.chance(s.maybe(0.3)) {
			s.jobs[a.Key] = Job{Err: "it went wrong", RetryAt: s.now.Add(3 * time.Second)}
			return
		}
		s.shards[n].begins = s.now.Add(3 * time.Second)
	}
}

func (s *sim) layout() Layout {
	l := Layout{Topology: s.topology, Resharding: s.resharding, Etcd: map[int]string{}}
	for _, n := range s.topology.Members() {
		if s.inSecond[n] {
			if l.Etcd[n] = "second"; s.draining {
				l.Draining = append(l.Draining, n)
			}
		}
	}
	return l
}

func (s *sim) observeSharding(in *Input) {
	if in.Layout = s.layout(); !s.outage {
		in.Slots = map[int]string{}
	}
	maps.DeleteFunc(in.Shards, func(n int, _ Shard) bool { return s.hidden(n) || !s.topology.Has(n) })
	in.Nodes = slices.DeleteFunc(in.Nodes, func(n etcdfence.NodeInfo) bool { return s.hidden(n.Shard) })
	if s.endpoints[s.cluster.Name].ClusterPort != 0 {
		in.Relays[0].Cluster.Address = "relay:1"
	}
}

// stepSharding lets a second pass for the jobs, the second etcd and the nodes of removed shards.
func (s *sim) stepSharding() {
	s.outage = s.faults && s.outage != s.chance(0.02)
	for _, key := range slices.Sorted(maps.Keys(s.jobs)) {
		var goal int
		switch _, err := fmt.Sscanf(key, reshardKeys+"%d", &goal); {
		case !s.jobs[key].Running:
		case err == nil && s.chance(s.maybe(0.05)):
			s.jobs[key] = Job{Err: "a move was aborted", RetryAt: s.now.Add(3 * time.Second)}
		case err == nil:
			if !s.outage && s.coordinate(goal) {
				delete(s.jobs, key)
			}
		case !slices.ContainsFunc(s.topology.Members(), func(n int) bool { return !s.shards[n].initialized }):
			s.jobs[key] = Job{Done: true}
		}
	}
	for _, h := range s.hosts {
		for _, id := range slices.Sorted(maps.Keys(h.procs)) {
			if !s.topology.Has(h.procs[id].a.Shard) && s.chance(0.2) {
				s.crash(h, id)
			}
		}
	}
}

// coordinate is one round of a resharding job, and reports whether the job has ended.
func (s *sim) coordinate(goal int) (ended bool) {
	if !s.resharding.Unfinished {
		s.plan(goal)
	}
	cancel := s.resharding.Shards != goal
	if !slices.ContainsFunc(s.topology.Members(), func(n int) bool { return s.shards[n].leader == "" }) {
		s.stepsLeft--
	}
	if s.stepsLeft > 0 && !cancel {
		return false
	}
	for _, n := range s.topology.Members() {
		e := s.topology.Shard(n)
		empty := !cancel && e.State == etcdfence.Leaving || cancel && e.State == etcdfence.Joining && s.chance(0.5)
		if e.State = etcdfence.Active; empty {
			e.State = etcdfence.Removed
		}
	}
	s.resharding.Unfinished, s.resharding.Cancelled = false, cancel
	return true
}

// plan removes any shards, so that shard 0 goes too.
func (s *sim) plan(goal int) {
	if s.topology == nil {
		s.topology = &etcdfence.Topology{Shards: []etcdfence.ShardEntry{{State: etcdfence.Active}}}
	}
	members, kept := s.topology.Members(), 0
	for _, i := range s.rng.Perm(len(members)) {
		if n := members[i]; kept == goal || s.draining && s.inSecond[n] {
			s.topology.Shard(n).State = etcdfence.Leaving
		} else {
			kept++
		}
	}
	for range goal - kept {
		s.addShard(etcdfence.Joining)
	}
	s.resharding, s.stepsLeft = Resharding{Shards: goal, Unfinished: true}, 5+s.rng.IntN(20)
}

// checkSharding fails on a decision that breaks a rule about several shards.
func (s *sim) checkSharding(in Input, d Decision) {
	resharding := slices.ContainsFunc(slices.Collect(maps.Keys(in.Jobs)), func(k string) bool { return strings.HasPrefix(k, reshardKeys) && in.Jobs[k].Running })
	for _, a := range d.Actions {
		switch a := a.(type) {
		case StartJob:
			if resharding {
				s.fail("%v: a resharding is running", a)
			}
			standalone := slices.ContainsFunc(in.Nodes, func(n etcdfence.NodeInfo) bool { return !n.Cluster.Enabled() && s.assigned[n.ID].Goal == fleet.Run })
			if a.Kind == Reshard && (standalone || in.Endpoints["shop"].ClusterPort == 0) {
				s.fail("%v: standalone clients are still served", a)
			}
		case Assign:
			if in.Cluster.Deleting == nil && s.topology.Has(a.Shard) {
				s.checkTurn(in, d, a)
			} else if a.Goal == fleet.Run {
				s.fail("%v: its shard is gone", a)
			}
		}
	}
	done := len(d.Status.Shards) == in.Cluster.Spec.NumShards && !s.resharding.Unfinished && !s.resharding.Cancelled && len(in.Layout.Draining) == 0
	if d.Status.ObservedVersion > in.Cluster.Status.ObservedVersion && !done {
		s.fail("version %d counts as applied with %+v", d.Status.ObservedVersion, in.Layout)
	}
}

// checkTurn: nodes are restarted in one shard at a time, and not at all where they cannot be seen.
func (s *sim) checkTurn(in Input, d Decision, a Assign) {
	if s.hidden(a.Shard) {
		s.fail("%v: its etcd is unreachable", a)
	}
	restarts := func(a Assign) bool {
		return a.Goal == fleet.Run && slices.ContainsFunc(in.Nodes, func(n etcdfence.NodeInfo) bool {
			return n.ID == a.Node && n.Role != roleLoading && n.Applied+simPolicy.Lag >= in.Shards[a.Shard].Tail
		})
	}
	if !restarts(a) {
		return
	}
	for _, other := range d.Actions {
		if o, ok := other.(Assign); ok && o.Shard != a.Shard && restarts(o) {
			s.fail("%v: together with %v", a, o)
		}
	}
	for _, n := range in.Nodes {
		o := s.assigned[n.ID]
		if s.failed.IsZero() && n.Role == roleLoading && n.Shard < a.Shard && s.topology.Has(n.Shard) && o.Generation > 1 && s.stays(o.host) && o.Memory == a.Memory {
			s.fail("%v: node %s is still restarting", a, n.ID)
		}
	}
}

// checkSpread fails if a failover would move a primary to a zone that has two fewer.
func (s *sim) checkSpread() {
	zone := func(node string) string { return s.host(s.assigned[node].host).AZ }
	primaries := map[string]int{}
	for _, n := range s.topology.Members() {
		primaries[zone(s.shards[n].leader)]++
	}
	for id, a := range s.assigned {
		if primaries[zone(s.shards[a.Shard].leader)] > primaries[zone(id)]+1 {
			s.fail("primaries by zone are %v, although %s could take over", primaries, id)
		}
	}
}

func TestManyShardsAreCreatedAndSpread(t *testing.T) {
	t.Parallel()
	s := newSim(t, 1, 48)
	s.cluster.Spec.NumReplicasPerShard, s.cluster.Spec.NodeMemory = 1, spec.MinNodeMemory
	s.settle(300)
	primaries := map[string]int{}
	for _, sh := range s.shards {
		primaries[s.assigned[sh.leader].host]++
	}
	for _, h := range s.hosts {
		if primaries[h.ID] != 8 {
			t.Fatalf("primaries by host: %v", primaries)
		}
	}
}
