package reconcile

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/jobs"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/test/bubble"
)

// inClusterMode makes a scene's one shard run in cluster mode.
func inClusterMode(in *Input) {
	in.Cluster.Spec.ClusterMode = spec.ModeEnabled
	for i := range in.Assigned {
		in.Assigned[i].ClusterMode, in.Nodes[i].Cluster.Address = true, "node:1"
	}
}

// secondShard adds a shard on the hosts of the first, with its primary on the same one. It lives in another etcd.
func secondShard(in *Input) {
	inClusterMode(in)
	in.Cluster.Spec.NumShards, in.Slots = 2, map[int]string{0: "0-99,200-299", 3: "100-199,300-16383"}
	in.Layout = Layout{Etcd: map[int]string{3: "east"}, Topology: &etcdfence.Topology{Shards: []etcdfence.ShardEntry{{State: etcdfence.Active}, {Number: 3, State: etcdfence.Active}}}}
	in.Shards[3] = Shard{Initialized: true, Leader: &etcdfence.Leader{NodeID: nodeName("shop", 3, 1), Epoch: 2}}
	for i, a := range in.Assigned {
		n := in.Nodes[i]
		a.Shard, a.Node, a.Port, a.Status = 3, nodeName("shop", 3, i+1), 6380, new(*a.Status)
		n.Shard, n.ID = 3, a.Node
		in.Assigned, in.Nodes = append(in.Assigned, a), append(in.Nodes, n)
	}
}

func TestShardingDecisions(t *testing.T) {
	shards := func(n int) func(*Input) { return ask(func(c *spec.Cluster) { c.NumShards = n }) }
	enable := ask(func(c *spec.Cluster) { c.ClusterMode = spec.ModeEnabled })
	upgrade := ask(func(c *spec.Cluster) { c.EngineVersion = "0.2.0" })
	job := func(key string, j Job) func(*Input) { return func(in *Input) { in.Jobs[key] = j } }
	last := func(r Resharding) func(*Input) { return func(in *Input) { in.Layout.Resharding = r } }
	endpoint := func(e fleet.Endpoint) func(*Input) {
		return func(in *Input) {
			in.HoldsEndpoints, in.Endpoints, in.Relays = true, map[string]fleet.Endpoint{"shop": e}, []etcdfence.NodeInfo{{ID: "a1", Relayed: true}}
		}
	}
	spreading := func(in *Input) { in.Cluster.Status.SpreadingPrimaries = true }
	removed := func(in *Input) { in.Layout.Topology.Shards[0].State = etcdfence.Removed }
	for _, tc := range []struct {
		name   string
		in     Input
		action string // the beginning of the only one; "": none
		says   string
	}{
		{"enable", scene(1, enable), "restart node shop-0001-002", "needs cluster mode"},
		{"the endpoint keeps its port", scene(1, inClusterMode, shards(2), endpoint(fleet.Endpoint{PrimaryPort: 6390, ReaderPort: 6391})), "cluster endpoint at port 6390", "waiting for cluster mode"},
		{"a relay is still standalone", scene(1, inClusterMode, shards(2), endpoint(fleet.Endpoint{ClusterPort: 6390})), "", "relay a1 must switch"},
		{"grow", scene(1, inClusterMode, shards(12)), "reshard to 12 shards", ""},
		{"no capacity", scene(1, inClusterMode, shards(13)), "", "no capacity for 13 shards"},
		{"a refusal", scene(1, secondShard, shards(1), job("reshard/1", Job{Err: "its maxmemory is 1 MiB", RetryAt: noon.Add(time.Second)})), "", "its maxmemory is 1 MiB"},
		{"progress", scene(1, secondShard, shards(1), job("reshard/1", Job{Running: true, Resharding: spec.ReshardingStatus{SlotsMoved: 5, SlotsTotal: 9}})), "", "moved 5 of 9 slots"},
		{"another goal", scene(1, secondShard, shards(3), job("reshard/1", Job{Running: true})), "stop job reshard/1", ""},
		{"resume", scene(1, secondShard, last(Resharding{Shards: 2, Unfinished: true})), "reshard to 2 shards", ""},
		{"even out after a cancellation", scene(1, secondShard, last(Resharding{Shards: 1, Cancelled: true})), "reshard to 2 shards", ""},
		{"an operator rebalances", scene(1, secondShard, last(Resharding{Unfinished: true})), "", ""},
		{"a draining etcd", scene(1, secondShard, func(in *Input) { in.Layout.Draining = []int{3} }), "reshard to 2 shards", ""},
		{"more shards before less memory", scene(1, secondShard, shards(4), ask(func(c *spec.Cluster) { c.NodeMemory /= 2 })), "reshard to 4 shards", ""},
		{"more memory before fewer shards", scene(1, secondShard, shards(1), ask(func(c *spec.Cluster) { c.NodeMemory *= 2 })), "restart node shop-0001-002", "waiting for the nodes of shard 0"},
		{"another shard is restarting", scene(1, secondShard, upgrade, node(4, restarting)), "", "needs engine"},
		{"an unreachable etcd", scene(1, secondShard, upgrade, func(in *Input) { delete(in.Shards, 3); in.Nodes = in.Nodes[:2] }), "restart node shop-0001-002", "shard 3 cannot be read from etcd east"},
		{"its nodes alone are missing", scene(1, secondShard, upgrade, func(in *Input) { in.Nodes = in.Nodes[:2] }), "restart node shop-0001-002", "shard 3 cannot be read"},
		{"a removed shard", scene(1, secondShard, shards(1), removed, unregistered(2)), "stop node shop-0001-002", "shop-0001-001 of the removed shard 0 is redirecting"},
		{"a lost topology", scene(1, secondShard, func(in *Input) { in.Layout.Topology = nil }), "", "etcd has lost shard 3"},
		{"primaries are spread after a change", scene(1, secondShard, spreading), "fail over shard 0", ""},
		{"also with follow-etcd-leader, which sharded nodes ignore", scene(1, secondShard, spreading, func(in *Input) {
			for i := range in.Nodes {
				in.Nodes[i].Placement.Follows = true
			}
		}), "fail over shard 0", ""},
		{"and only then", scene(1, secondShard), "", ""},
	} {
		t.Run(tc.name, func(t *testing.T) {
			d := Decide(tc.in)
			if len(d.Actions) != b2i(tc.action != "") || !strings.HasPrefix(fmt.Sprint(d.Actions), "["+tc.action) {
				t.Errorf("got the actions %v, want %q", d.Actions, tc.action)
			}
			if says := fmt.Sprint(d.Status.Reason, d.Status.PendingChanges); !strings.Contains(says, tc.says) {
				t.Errorf("the status says %q, want %q", says, tc.says)
			}
			if d.Status.ObservedVersion != tc.in.Cluster.Status.ObservedVersion {
				t.Errorf("version %d counts as applied", d.Status.ObservedVersion)
			}
		})
	}
}

func TestShardStatusKeepsSlotsThroughAnOutage(t *testing.T) {
	in := scene(1, secondShard)
	in.Cluster.Status, in.Slots = Decide(in).Status, nil
	var got []string
	for _, s := range Decide(in).Status.Shards {
		got = append(got, fmt.Sprintf("%s %s %s %s %d", s.Name, s.Status, s.Etcd, s.Slots, s.NumNodes))
	}
	if want := []string{"0001 available main 0-99,200-299 2", "0004 available east 100-199,300-16383 2"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// endlessResharding moves one slot, and then runs until it is interrupted.
type endlessResharding struct{ EtcdShards }

func (endlessResharding) Reshard(ctx context.Context, r ReshardRequest) error {
	r.Progress(spec.ReshardingStatus{SlotsMoved: 1})
	<-ctx.Done()
	return errors.New("interrupted")
}

func TestSnapshotsDoNotDelayANewCluster(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		d := New(Config{SpreadsSnapshots: true})
		d.jobs = jobs.NewRunner(t.Context(), 1)
		for _, kind := range []JobKind{MakeSnapshot, maintainShards, InitializeShard} {
			d.run(string(kind), StartJob{Key: "job", Kind: kind}, func(ctx context.Context, progress func(string)) (any, error) {
				progress("started")
				<-ctx.Done()
				return nil, nil
			})
			if synctest.Wait(); d.observeJobs(string(kind))["job"].Progress != "started" {
				t.Errorf("%s is queued", kind)
			}
		}
	})
}

func TestSnapshotRunsDuringAResharding(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		d := New(Config{Shards: endlessResharding{}})
		d.jobs = jobs.NewRunner(t.Context(), 1)
		d.startResharding(&Cluster{Name: "shop"}, StartJob{Key: "reshard/2", Kind: Reshard, Shards: 2})
		synctest.Wait()
		d.run("shop", StartJob{Key: "snapshot"}, func(context.Context, func(string)) (any, error) { return nil, nil })
		synctest.Wait()
		if all := d.observeJobs("shop"); !all["snapshot"].Done || !all["reshard/2"].Running || all["reshard/2"].Resharding.SlotsMoved != 1 {
			t.Errorf("got %+v", all)
		}
		d.jobs.Stop("shop", "reshard/2")
		d.jobs.Wait()
		if left, ok := d.observeJobs("shop")["reshard/2"]; ok {
			t.Errorf("an interrupted job is remembered: %+v", left)
		}
	})
}

// partlyDown has many shards in an etcd that never answers, and the last one in the main etcd.
type partlyDown struct{ EtcdShards }

const reachableShard = 4 * readsPerEtcd

func (partlyDown) Layout(context.Context, string) (Layout, error) {
	l := Layout{Topology: new(etcdfence.Topology), Etcd: map[int]string{}}
	for n := 1; n <= reachableShard; n++ {
		l.Topology.Shards, l.Etcd[n] = append(l.Topology.Shards, etcdfence.ShardEntry{Number: n, State: etcdfence.Active}), "east"
	}
	delete(l.Etcd, reachableShard)
	return l, nil
}

func (partlyDown) State(ctx context.Context, _ string, shard int) (etcdfence.State, error) {
	if shard != reachableShard {
		<-ctx.Done()
	}
	return etcdfence.State{Initialized: true}, ctx.Err()
}

func (partlyDown) Slots(ctx context.Context, _ string) (map[int]string, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}

func (partlyDown) Nodes(context.Context, string) ([]etcdfence.NodeInfo, error) { return nil, nil }

func TestUnreachableEtcdHidesOnlyItsShards(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		d, in := New(Config{Shards: partlyDown{}}), scene(0, inClusterMode)
		clear(in.Shards)
		ctx, cancel := context.WithTimeout(t.Context(), d.cfg.Pass)
		defer cancel()
		if err := d.observeShards(ctx, &in); err != nil || len(in.Shards) != 1 || !in.Shards[reachableShard].Initialized {
			t.Errorf("got %v, %v", in.Shards, err)
		}
	})
}

func TestLostShardKeepsItsSlotsInTheStatus(t *testing.T) {
	in := scene(1, secondShard)
	want := in.Slots[3]
	in.Cluster.Status = Decide(in).Status
	delete(in.Slots, 3)
	in.Shards[3] = Shard{}
	if got := Decide(in).Status.Shards[1].Slots; got != want {
		t.Errorf("slots %q, want %q", got, want)
	}
}
