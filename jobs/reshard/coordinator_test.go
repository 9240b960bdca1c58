package reshard

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/node"
	"github.com/redoubtdb/redoubt/test/bubble"
	"github.com/redoubtdb/redoubt/test/sim/fabric"
	"github.com/redoubtdb/redoubt/test/sim/mems3"
	"github.com/redoubtdb/redoubt/test/sim/world"
	"github.com/redoubtdb/redoubt/test/testenv"
)

const (
	clusterName = "c"
	testKeys    = 200
	firstNode   = "127.0.0.1:7000"
)

// testCluster is real nodes under virtual time, one for each shard.
type testCluster struct {
	t     *testing.T
	world *world.World
	admin *world.Process
	cfg   Config
	nodes int
}

// inCluster runs a test on a cluster of one shard that has testKeys keys.
func inCluster(t *testing.T, test func(context.Context, *testCluster)) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		c := &testCluster{t: t, world: world.New(t, 1)}
		c.admin = c.world.Process("admin", clusterName)
		c.cfg = Config{Etcd: c.admin.Etcd, Cluster: clusterName, Dialer: c.admin.Network, Sample: time.Second}
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
		defer cancel()
		c.startNode("n0", 0, nil)
		c.withClient(func(db *redis.ClusterClient) {
			for i := range testKeys {
				c.must(db.Set(ctx, fmt.Sprint("key", i), strings.Repeat("v", 1000), 0).Err())
			}
		})
		test(ctx, c)
	})
}

func (c *testCluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

// startNode returns when the node has registered as a primary or replica.
func (c *testCluster) startNode(id string, shard int, change func(*node.Config)) {
	c.t.Helper()
	p := c.world.Process(id, clusterName)
	cfg := node.Config{
		Cluster: clusterName, NodeID: id, Shard: shard, Listen: fmt.Sprintf("127.0.0.1:%d", 7000+c.nodes), ClusterEnabled: true,
		Network: p.Network, Etcd: p.Etcd, Store: p.Store, SegmentAge: 200 * time.Millisecond,
	}
	if c.nodes++; change != nil {
		change(&cfg)
	}
	n, err := node.New(cfg)
	c.must(err)
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- n.Run(ctx) }()
	c.t.Cleanup(func() {
		cancel()
		if err := <-done; err != nil && !errors.Is(err, node.ErrShardRemoved) {
			c.t.Errorf("node %s: %v", id, err)
		}
		c.must(n.Close())
	})
	testenv.Eventually(c.t, testenv.Patience, id+" to register", func(ctx context.Context) error {
		nodes, err := Open(c.cfg).cluster.Nodes(ctx)
		if n.Role() == node.RoleLoading || !slices.ContainsFunc(nodes, func(i etcdfence.NodeInfo) bool { return i.ID == id && i.Role == n.Role().String() }) {
			return fmt.Errorf("registered: %v, %v", nodes, err)
		}
		return nil
	})
}

func (c *testCluster) withClient(use func(*redis.ClusterClient)) {
	db := redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{firstNode}, Dialer: c.admin.Network.DialContext, ReadTimeout: time.Minute})
	defer db.Close()
	use(db)
}

// check fails unless exactly these shards are in the cluster, all are active, and all keys are served.
func (c *testCluster) check(ctx context.Context, shards ...int) {
	c.t.Helper()
	o, err := Open(c.cfg).observe(ctx)
	c.must(err)
	if got := o.topology.Members(); !slices.Equal(got, shards) || len(o.requests) > 0 {
		c.t.Fatalf("got the shards %v and the requests %v, want the shards %v", got, o.requests, shards)
	}
	for _, n := range shards {
		if state := o.topology.Shard(n).State; state != etcdfence.Active {
			c.t.Errorf("shard %d is %s", n, state)
		}
	}
	c.withClient(func(db *redis.ClusterClient) {
		for i := range testKeys {
			c.must(db.Get(ctx, fmt.Sprint("key", i)).Err())
		}
	})
}

// start plans and claims a job.
func (c *testCluster) start(ctx context.Context, goal Goal, rate int64) *Coordinator {
	c.t.Helper()
	co := Open(c.cfg)
	job, err := co.Plan(ctx, goal)
	c.must(err)
	c.must(co.Start(ctx, job, rate))
	return co
}

// interruptAt runs a job until its progress meets a condition.
func (c *testCluster) interruptAt(ctx context.Context, co *Coordinator, reached func(Progress) bool) {
	c.t.Helper()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	at, err := co.Finish(ctx, func(p Progress) {
		if reached(p) {
			cancel()
		}
	})
	if !errors.Is(err, context.Canceled) {
		c.t.Fatalf("not interrupted: %+v, %v", at, err)
	}
}

func TestResumeFencesTheEarlierCoordinator(t *testing.T) {
	inCluster(t, func(ctx context.Context, c *testCluster) {
		c.startNode("n1", 1, nil)
		late := Open(c.cfg)
		latePlan, err := late.Plan(ctx, Goal{Shards: 2})
		c.must(err)
		stale := c.start(ctx, Goal{Shards: 2}, 0)
		if err := late.Start(ctx, latePlan, 0); !errors.Is(err, ErrRefused) {
			c.t.Errorf("a second job started: %v", err)
		}
		c.interruptAt(ctx, stale, func(p Progress) bool { return p.Slots > 0 })
		if _, err := Open(c.cfg).Plan(ctx, Goal{Shards: 1}); !errors.Is(err, ErrUnfinished) {
			c.t.Errorf("a plan during a job: %v", err)
		}
		next := Open(c.cfg)
		c.must(next.Resume(ctx, nil))
		for _, a := range []actions{
			{states: map[int]etcdfence.ShardState{1: etcdfence.Removed}},
			{request: []etcdfence.MoveRequest{{Slots: slot.SetOf(slot.Range{}), Target: 1}}},
			{cancel: []string{"m"}}, {remove: []string{"m"}}, {finished: true},
		} {
			if err := stale.act(ctx, a); !errors.Is(err, ErrTakenOver) {
				c.t.Errorf("the stale coordinator did %+v: %v", a, err)
			}
		}
		at, err := next.Finish(ctx, nil)
		if err != nil || at.Job.State != Done || at.Slots != slot.Count/2 {
			c.t.Fatalf("%+v, %v", at, err)
		}
		c.check(ctx, 0, 1)
		if err := Open(c.cfg).Resume(ctx, nil); !errors.Is(err, ErrNone) {
			c.t.Errorf("resuming a finished job: %v", err)
		}
	})
}

func TestCancelKeepsMovedSlotsAndRemovesEmptyShards(t *testing.T) {
	inCluster(t, func(ctx context.Context, c *testCluster) {
		c.startNode("n1", 1, nil)
		c.startNode("n2", 2, nil)
		began := time.Now()
		const rate = 10 << 10
		c.interruptAt(ctx, c.start(ctx, Goal{Shards: 3}, rate), func(p Progress) bool { return p.Slots > 0 && p.Bytes > p.Job.Moves[0].Bytes })
		co := Open(c.cfg)
		c.must(co.Cancel(ctx))
		at, err := co.Finish(ctx, nil)
		if err != nil || at.Job.State != Cancelled || at.Slots >= at.TotalSlots || !slices.Equal(at.Removed, []int{2}) {
			c.t.Fatalf("%+v, %v", at, err)
		}
		if took := time.Since(began); took < time.Duration(at.Bytes/rate/2)*time.Second {
			c.t.Errorf("%d bytes were moved in %v", at.Bytes, took)
		}
		c.check(ctx, 0, 1)
	})
}

func TestShardIsRemovedOnlyWhenItsMovesAreInObjectStorage(t *testing.T) {
	inCluster(t, func(ctx context.Context, c *testCluster) {
		c.startNode("n1", 1, func(cfg *node.Config) { cfg.SegmentAge = 20 * time.Second })
		_, err := Run(ctx, c.cfg, Goal{Shards: 2}, 0, nil)
		c.must(err)
		co := c.start(ctx, Goal{Shards: 1}, 0)
		c.interruptAt(ctx, co, func(p Progress) bool { return p.Slots == p.TotalSlots })
		endOutage := c.world.Fabric.Add(fabric.Rule{From: "n1", To: mems3.Host, Effect: fabric.Refuse})
		// Without their requests, only the shards' own records show that the moves have not ended.
		requests, err := co.cluster.Moves(ctx)
		c.must(err)
		for _, r := range requests {
			c.must(co.cluster.RemoveMove(ctx, r.ID))
		}
		began := time.Now()
		c.interruptAt(ctx, co, func(p Progress) bool { return p.Waiting == cleanUp && time.Since(began) > 5*time.Second })
		endOutage()
		if at, err := co.Finish(ctx, nil); err != nil || !slices.Equal(at.Removed, []int{1}) {
			c.t.Fatalf("%+v, %v", at, err)
		}
		c.check(ctx, 0)
	})
}

func TestRebalanceByMeasuredUsage(t *testing.T) {
	inCluster(t, func(ctx context.Context, c *testCluster) {
		c.startNode("n1", 1, nil)
		_, err := Run(ctx, c.cfg, Goal{Shards: 2}, 0, nil)
		c.must(err)
		c.withClient(func(db *redis.ClusterClient) {
			for _, key := range []string{"b", "f"} { // slots 3300 and 3168
				c.must(db.Set(ctx, key, strings.Repeat("v", 500<<10), 0).Err())
			}
			at, err := Run(ctx, c.cfg, Goal{Rebalance: Memory}, 0, nil)
			if err != nil || at.Bytes < 450<<10 || at.Bytes > 550<<10 {
				c.t.Fatalf("by memory: %+v, %v", at, err)
			}
			planned := make(chan *Job)
			go func() {
				job, err := Open(c.cfg).Plan(ctx, Goal{Rebalance: Load})
				if err != nil {
					c.t.Error(err)
				}
				planned <- job
			}()
			for tick := time.Tick(50 * time.Millisecond); ; {
				select {
				case <-tick:
					c.must(errors.Join(db.Incr(ctx, "a").Err(), db.Incr(ctx, "e").Err())) // slots 15495 and 15363
				case job := <-planned:
					if job == nil || len(job.Moves) != 1 || job.Moves[0].Slots.Len() != 1 || job.Moves[0].Source != 1 {
						c.t.Errorf("by load: %+v", job)
					}
					return
				}
			}
		})
		c.check(ctx, 0, 1)
	})
}

func TestRefusalsFromTheRunningCluster(t *testing.T) {
	inCluster(t, func(ctx context.Context, c *testCluster) {
		refused := func(want string) {
			c.t.Helper()
			if _, err := Run(ctx, c.cfg, Goal{Shards: 2}, 0, nil); !errors.Is(err, ErrRefused) || !strings.Contains(err.Error(), want) {
				c.t.Errorf("got %v, want a refusal with %q", err, want)
			}
		}
		refused("shard 1 has no nodes")
		c.startNode("n1", 1, func(cfg *node.Config) { cfg.MaxMemory = "10kb" })
		refused("its maxmemory is 10")
		db := redis.NewClient(&redis.Options{Addr: firstNode, Dialer: c.admin.Network.DialContext})
		defer db.Close()
		c.must(db.FlushAll(ctx).Err())
		c.must(db.Do(ctx, "IMPORT", "BEGIN").Err())
		refused("an import is running")
		c.startNode("both", 0, func(cfg *node.Config) { cfg.ClusterEnabled, cfg.ClusterListen = false, "127.0.0.1:8000" })
		refused("node both of shard 0 has a port for standalone clients")
		if t, err := Open(c.cfg).cluster.Topology(ctx); t != nil || err != nil {
			c.t.Errorf("a refused job made the cluster sharded: %v, %v", t, err)
		}
	})
}

func TestResumeAppliesItsRateToMovesInProgress(t *testing.T) {
	inCluster(t, func(ctx context.Context, c *testCluster) {
		c.startNode("n1", 1, nil)
		began := time.Now()
		c.interruptAt(ctx, c.start(ctx, Goal{Shards: 2}, MinRate), func(Progress) bool { return time.Since(began) > time.Second })
		co := Open(c.cfg)
		c.must(co.Resume(ctx, new(int64(0))))
		if _, err := co.Finish(ctx, nil); err != nil || time.Since(began) > 20*time.Second { // of virtual time
			c.t.Fatalf("after %v: %v", time.Since(began), err)
		}
		c.check(ctx, 0, 1)
	})
}

func TestAbortedMoveIsRequestedAgain(t *testing.T) {
	inCluster(t, func(ctx context.Context, c *testCluster) {
		c.startNode("n1", 1, nil)
		co, aborts := c.start(ctx, Goal{Shards: 2}, 20<<10), 1
		at, err := co.Finish(ctx, func(Progress) {
			requests, err := co.cluster.Moves(ctx)
			if c.must(err); aborts > 0 && len(requests) > 0 {
				c.must(co.cluster.CancelMove(ctx, requests[0].ID))
				aborts--
			}
		})
		if err != nil || co.requests != len(at.Job.Moves)+1 {
			c.t.Fatalf("%d requests: %+v, %v", co.requests, at, err)
		}
		c.check(ctx, 0, 1)
	})
}

func TestCoordinatorGivesUpOnRepeatedAborts(t *testing.T) {
	c := &Coordinator{job: &Job{State: Running}, aborted: map[slot.Set]int{}, attempts: map[string]int{}}
	for i := 1; i <= maxRequests; i++ {
		again, err := c.noteAborts([]etcdfence.Move{{MoveRequest: etcdfence.MoveRequest{ID: fmt.Sprint(i)}, Phase: etcdfence.MoveAborted, Reason: "no room"}})
		if last := i == maxRequests; again == last || last != (err != nil && strings.Contains(err.Error(), "no room")) {
			t.Fatalf("abort %d: %v, %v", i, again, err)
		}
	}
}

func TestGuardsFenceADeposedControlPlane(t *testing.T) {
	inCluster(t, func(ctx context.Context, c *testCluster) {
		c.startNode("n1", 1, nil)
		c.cfg.Guards = []clientv3.Cmp{clientv3.Compare(clientv3.CreateRevision("successor"), "=", 0)}
		co := c.start(ctx, Goal{Shards: 2}, 0)
		_, err := c.cfg.Etcd.Put(ctx, "successor", "elected")
		c.must(err)
		if _, err := co.Finish(ctx, nil); !errors.Is(err, ErrTakenOver) {
			t.Errorf("Finish: %v", err)
		}
		if err := co.Cancel(ctx); !errors.Is(err, etcdfence.ErrGuard) {
			t.Errorf("Cancel: %v", err)
		}
		c.check(ctx, 0)
	})
}

func TestShardThatCannotBePreparedNeverJoins(t *testing.T) {
	inCluster(t, func(ctx context.Context, c *testCluster) {
		outage := errors.New("outage")
		c.cfg.StartsNodes, c.cfg.Prepare = true, func(context.Context, int) error { return outage }
		co := c.start(ctx, Goal{Shards: 2}, 0)
		if _, err := co.Finish(ctx, nil); !errors.Is(err, outage) {
			t.Fatalf("Finish: %v", err)
		}
		c.check(ctx, 0)
		c.must(co.Cancel(ctx))
		if at, err := co.Finish(ctx, nil); err != nil || !slices.Equal(at.Removed, []int{1}) {
			t.Errorf("its number can be used again: %+v, %v", at, err)
		}
	})
}

func TestShardsDoesNotCountAnUnfinishedJob(t *testing.T) {
	inCluster(t, func(ctx context.Context, c *testCluster) {
		c.startNode("n1", 1, nil)
		if n, err := Open(c.cfg).Shards(ctx); n != 1 || err != nil {
			c.t.Errorf("with a spare shard: %d, %v", n, err)
		}
		c.interruptAt(ctx, c.start(ctx, Goal{Shards: 2}, 0), func(p Progress) bool { return p.Slots > 0 })
		if n, err := Open(c.cfg).Shards(ctx); !errors.Is(err, ErrUnfinished) {
			c.t.Errorf("during a job: %d, %v", n, err)
		}
	})
}
