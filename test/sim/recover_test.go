package sim

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/jobs/recovery"
	"github.com/redoubtdb/redoubt/node"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
	"github.com/redoubtdb/redoubt/test/sim/fabric"
	"github.com/redoubtdb/redoubt/test/sim/memetcd"
	"github.com/redoubtdb/redoubt/test/sim/world"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// rollBack restores an etcd from a backup.
func rollBack(etcd *memetcd.Server, to memetcd.Backup) {
	etcd.Restore(to)
	etcd.Start()
}

// wipe replaces an etcd with an empty one.
func wipe(etcd *memetcd.Server) { rollBack(etcd, memetcd.New().Backup()) }

func (c *moveTest) killShards(shards ...int) {
	for _, n := range shards {
		c.Shards[n].Nodes[0].Kill()
	}
}

// awaitSealed waits until object storage has the shards' whole logs.
func (c *moveTest) awaitSealed(shards ...int) {
	c.t.Helper()
	for _, n := range shards {
		c.ok(await(c.ctx, "the log is sealed", func(ctx context.Context) error {
			st, err := c.Shards[n].Fence.State(ctx)
			if st.HeadEntries > 0 {
				return fmt.Errorf("shard %d has %d entries in its head", n, st.HeadEntries)
			}
			return err
		}))
	}
}

// saveShard takes an automatic snapshot of a shard, which includes its log head.
func (c *moveTest) saveShard(n int) {
	c.t.Helper()
	_, err := c.repo().Create(c.ctx, snapshot.CreateOptions{
		Name: snapshot.AutomaticName(n, time.Now()), Source: snapshot.Automated, Shards: []snapshot.Source{{Shard: n, Head: c.Shards[n].Fence}},
	})
	c.ok(err)
}

func recoveryOf(admin *world.Process, repo *snapshot.Repo) recovery.Cluster {
	return recovery.Cluster{Cluster: clusterlog.Open(admin.Etcd, admin.Store, nil, Cluster, nil), Repo: repo}
}

func (c *moveTest) recovery() recovery.Cluster { return recoveryOf(c.Admin, c.repo()) }

func (c *moveTest) tryRecovery(ctx context.Context, o recovery.Options) (*recovery.Result, error) {
	return c.recovery().Recover(ctx, clusterlog.Selection{}, o)
}

// recoverCluster recovers what needs it and restarts the members.
func (c *moveTest) recoverCluster() *recovery.Result {
	c.t.Helper()
	r, err := c.tryRecovery(c.ctx, recovery.Options{})
	c.ok(err)
	c.restartMembers()
	return r
}

// restartMembers starts the members' nodes, and waits until no move is left and each slot has exactly one owner.
func (c *moveTest) restartMembers() {
	c.t.Helper()
	t, err := c.Etcd.Topology(c.ctx)
	c.ok(err)
	for _, n := range t.Members() {
		c.Shards[n].StartAll()
	}
	c.ok(c.AwaitHealthy(c.ctx))
	c.ok(await(c.ctx, "the shards agree on their slots", func(ctx context.Context) error {
		if moves, err := c.Etcd.Moves(ctx); err != nil || slices.ContainsFunc(moves, func(m etcdfence.Move) bool { return !m.Finished() }) {
			return fmt.Errorf("moves %+v, %v", moves, err)
		}
		all, err := c.Etcd.Slots(ctx)
		owned, count := slot.Set{}, 0
		for _, n := range t.Members() {
			shard, _ := c.Shards[n].Fence.State(ctx)
			st := all[n]
			if st == nil {
				return fmt.Errorf("shard %d has published nothing", n)
			} else if st.Base != shard.Sealed.EpochBase || st.Comparing || len(st.Moves()) > 0 {
				return fmt.Errorf("%s", st.Encode())
			}
			owned, count = owned.Union(st.Owned()), count+st.Owned().Len()
		}
		if owned != slot.All() || count != slot.Count {
			return fmt.Errorf("%d claims on slots %s", count, owned)
		}
		return err
	}))
}

// ownerOf returns the only running shard that serves a key, which must have one of some values.
func (c *moveTest) ownerOf(key string, values ...string) int {
	c.t.Helper()
	var owners []int
	for n, s := range c.Shards {
		if !s.Nodes[0].Running() {
			continue
		}
		if got := c.on(n, 0, "GET", key); slices.Contains(values, got) {
			owners = append(owners, n)
		} else if !strings.HasPrefix(got, "error MOVED") {
			c.t.Fatalf("%s on shard %d is %q, want one of %q", key, n, got, values)
		}
	}
	if len(owners) != 1 {
		c.t.Fatalf("%s is served by shards %v", key, owners)
	}
	return owners[0]
}

func (c *moveTest) setShardState(n int, state etcdfence.ShardState) {
	c.t.Helper()
	c.ok(await(c.ctx, "the topology is changed", func(ctx context.Context) error {
		_, err := c.Etcd.UpdateTopology(ctx, func(t *etcdfence.Topology) error {
			if t.Shard(n) == nil {
				t.Shards = append(t.Shards, etcdfence.ShardEntry{Number: n})
			}
			t.Shard(n).State = state
			return nil
		})
		return err
	}))
}

func (c *moveTest) joinShard(n int) {
	c.t.Helper()
	_, err := c.StartShard(c.ctx, n)
	c.ok(err)
	c.setShardState(n, etcdfence.Active)
}

// replaceShard moves all slots of a shard to a new one, and removes it before it has sealed the end of that move.
func (c *moveTest) replaceShard(old, next int) {
	c.t.Helper()
	c.joinShard(next)
	all, err := c.Etcd.Slots(c.ctx)
	c.ok(err)
	id := fmt.Sprint("replace", old)
	c.ok(c.Etcd.RequestMove(c.ctx, etcdfence.MoveRequest{ID: id, Slots: all[old].Owned(), Source: old, Target: next}))
	c.finish(id, etcdfence.MoveDone)
	c.setShardState(old, etcdfence.Removed)
	c.killShards(old)
}

var phasesOfAMove = []struct {
	ofTarget bool
	phase    migration.Phase
}{
	{true, migration.Copying}, {true, migration.Following}, {true, migration.CaughtUp}, {false, migration.Fenced}, {true, migration.Ready},
	{false, migration.Released}, {true, migration.Acquired}, {true, migration.Settled}, {false, migration.Deleting}, {false, migration.Deleted},
}

// Shard 0 lives in main and shard 1 in a second etcd. The shards in saved have their log heads in object storage.
func TestEtcdIsLostInEveryPhaseOfAMove(t *testing.T) {
	for i, loss := range []struct {
		source      int
		lost, saved []int
	}{
		{0, []int{0, 1}, []int{1}}, {0, []int{0, 1}, []int{0}}, {0, []int{0, 1}, []int{0, 1}}, {0, []int{0, 1}, nil},
		{0, []int{1}, nil}, {1, []int{1}, nil}, {0, []int{0}, nil}, {1, []int{0}, nil},
	} {
		for _, at := range phasesOfAMove {
			t.Run(fmt.Sprintf("source=%d,lost=%v,saved=%v,%s", loss.source, loss.lost, loss.saved, at.phase), func(t *testing.T) {
				if i > 0 {
					testenv.Extended(t)
				}
				withMoves(t, ShardedOptions{Shards: 2, Nodes: 1, Etcds: []string{"second"}}, func(c *moveTest) {
					c.run(0, 0, "SET {b}k sealed\nSET {c}k stays")
					c.run(1, 0, "SET {a}k stays")
					source, target, values := loss.source, 1-loss.source, []string{"sealed"}
					if source == 1 {
						c.finish(c.request(0, 1, 0), etcdfence.MoveDone)
					}
					c.awaitSealed(0, 1)
					reached := c.when(map[bool]int{false: source, true: target}[at.ofTarget], at.phase)
					c.request(source, target, 0)
					if c.wait(reached); at.phase == migration.Acquired {
						c.run(target, 0, "SET {b}k new")
						if values = []string{"new"}; slices.Contains(loss.lost, target) && !slices.Contains(loss.saved, target) {
							values = append(values, "sealed")
						}
					}
					c.killShards(loss.lost...)
					for _, n := range loss.saved {
						c.saveShard(n)
					}
					for _, n := range loss.lost {
						wipe([]*memetcd.Server{c.World.Etcd, c.Etcds["second"]}[n])
					}
					c.AddEtcd("second")

					if r := c.recoverCluster(); len(r.Shards) != len(loss.lost) || r.TopologyRebuilt != slices.Contains(loss.lost, 0) {
						c.t.Errorf("%+v", r)
					}
					c.ownerOf("{a}k", "stays")
					c.ownerOf("{c}k", "stays")
					owner := c.ownerOf("{b}k", values...)
					c.finish(c.request(owner, 1-owner, 0), etcdfence.MoveDone)
					c.ownerOf("{b}k", values...)
				})
			})
		}
	}
}

// One of the two shards has sealed nothing since before the first resharding.
func TestEtcdIsLostInTheFirstResharding(t *testing.T) {
	for _, fromBackup := range []bool{false, true} {
		for unsealed, want := range []string{"new", "old"} {
			t.Run(fmt.Sprintf("backup=%v,unsealed=%d", fromBackup, unsealed), func(t *testing.T) {
				withMoves(t, ShardedOptions{Nodes: 1}, func(c *moveTest) {
					c.run(0, 0, "SET {b}k old\nSET {c}k stays")
					c.awaitSealed(0)
					backup := map[bool]*memetcd.Server{false: memetcd.New(), true: c.World.Etcd}[fromBackup].Backup()
					c.Shards[0].Nodes[0].Stop()
					c.sealRarely(0)
					c.sealRarely(1)
					c.setShardState(1, etcdfence.Joining)
					c.awaitMove(c.request(0, 1, 0), "has moved the slot", func(m *etcdfence.Move) bool { return m.Phase == etcdfence.MoveMoved })
					c.run(1, 0, "SET {b}k new")
					c.killShards(0, 1)
					c.saveShard(1 - unsealed)
					rollBack(c.World.Etcd, backup)
					c.NewShard(0, nil)
					c.NewShard(1, nil)

					if r := c.recoverCluster(); len(r.Shards) != 2 { // also a shard 0 that looks intact
						c.t.Errorf("%+v", r)
					}
					c.ownerOf("{b}k", want)
					c.ownerOf("{c}k", "stays")
				})
			})
		}
	}
}

// sealRarely starts a shard whose log stays in etcd.
func (c *moveTest) sealRarely(n int) {
	s := c.NewShard(n, func(cfg *node.Config) { cfg.SegmentAge = time.Hour })
	s.StartAll()
	c.ok(s.AwaitHealthy(c.ctx))
}

// collectRemoved cleans up after removed shards, and returns the number of deleted objects.
func (c *moveTest) collectRemoved(retention time.Duration) int {
	c.t.Helper()
	t, err := c.Etcd.Topology(c.ctx)
	c.ok(err)
	plan, err := c.repo().PlanRemoved(c.ctx, snapshot.GCOptions{
		Retention: snapshot.Retention{For: retention}, Grace: time.Nanosecond, Removed: snapshot.RemovedShards(t, c.logs().Head),
	})
	if c.ok(err); plan.Objects() > 0 {
		_, err = c.repo().RunGC(c.ctx, plan, nil)
		c.ok(err)
	}
	return plan.Objects()
}

// Shards 0 and 1 are replaced by 2 and 3, and shard 0 is cleaned up. The recovery is interrupted again and again.
func TestRecoveryFindsAddedAndRemovedShards(t *testing.T) {
	for _, fromBackup := range []bool{false, true} {
		t.Run(fmt.Sprint("backup=", fromBackup), func(t *testing.T) {
			withMoves(t, ShardedOptions{Shards: 2, Nodes: 1}, func(c *moveTest) {
				backup := map[bool]*memetcd.Server{false: memetcd.New(), true: c.World.Etcd}[fromBackup].Backup()
				c.run(0, 0, "SET {b}k v")
				c.run(1, 0, "SET {a}k v")
				c.replaceShard(0, 2)
				time.Sleep(time.Second)
				c.collectRemoved(0)
				between := time.Now()
				c.replaceShard(1, 3)
				c.killShards(2, 3)
				rollBack(c.World.Etcd, backup)

				preview, err := c.tryRecovery(c.ctx, recovery.Options{DryRun: true})
				if c.ok(err); fmt.Sprint(preview.Members, preview.Removed) != "[2 3] [0 1]" {
					c.t.Fatalf("%+v", preview)
				}
				if t, err := c.Etcd.Topology(c.ctx); err != nil || t.Has(2) {
					c.t.Fatalf("after a dry run the topology is %+v, %v", t, err)
				}
				c.recoverOneWriteAtATime()
				c.restartMembers()
				if c.ownerOf("{b}k", "v") != 2 || c.ownerOf("{a}k", "v") != 3 {
					c.t.Error("the keys have moved")
				}
				m, err := c.repo().CreateCut(c.ctx, c.logs(), snapshot.CreateOptions{At: between})
				if c.ok(err); m.Shards[0].Shard != 1 || m.Shards[0].Keys != 1 || m.Shards[1].Keys != 1 {
					c.t.Errorf("before shard 1 was removed: %+v", m.Shards)
				}
				if _, err := c.tryRecovery(c.ctx, recovery.Options{}); !errors.Is(err, recovery.ErrKnown) {
					c.t.Errorf("the recovery of a healthy cluster: %v", err)
				}
			})
		})
	}
}

// recoverOneWriteAtATime repeats a recovery that is canceled after its first change to the shards or the topology.
func (c *moveTest) recoverOneWriteAtATime() {
	c.t.Helper()
	defer c.Fabric.Add(fabric.Rule{From: "admin", To: memetcd.Host, Delay: 10 * time.Millisecond})()
	watcher := c.Process("watcher", Cluster).Etcd
	for runs := 1; runs < 20; runs++ {
		ctx, cancel := context.WithCancel(c.ctx)
		events := watcher.Watch(ctx, "/redoubt/", clientv3.WithPrefix())
		var wg sync.WaitGroup
		wg.Go(func() {
			for resp := range events {
				for _, e := range resp.Events {
					if name := path.Base(string(e.Kv.Key)); name == "sealed" || name == "topology" {
						cancel()
					}
				}
			}
		})
		_, err := c.tryRecovery(ctx, recovery.Options{})
		cancel()
		if wg.Wait(); (err == nil || errors.Is(err, recovery.ErrKnown)) && runs > 3 {
			return
		} else if !errors.Is(err, context.Canceled) {
			c.t.Fatalf("run %d: %v", runs, err)
		}
	}
	c.t.Fatal("the recovery makes no progress")
}

func TestSurvivingEtcdKeepsItsLogHeads(t *testing.T) {
	withMoves(t, ShardedOptions{Shards: 2, Nodes: 1, Etcds: []string{"second"}}, func(c *moveTest) {
		c.run(0, 0, "SET {b}k sealed")
		c.awaitSealed(0, 1)
		c.run(1, 0, "SET {a}k unsealed")
		c.killShards(0, 1)
		wipe(c.World.Etcd)
		if _, err := c.tryRecovery(c.ctx, recovery.Options{}); !errors.Is(err, recovery.ErrUnknownEtcd) || !strings.Contains(err.Error(), "--lost-etcd second") {
			c.t.Fatalf("without the second etcd: %v", err)
		}
		c.AddEtcd("second")
		c.recoverCluster()
		c.ownerOf("{a}k", "unsealed")
		c.ownerOf("{b}k", "sealed")

		c.awaitSealed(0, 1)
		c.killShards(0, 1)
		wipe(c.World.Etcd)
		_, err := c.tryRecovery(c.ctx, recovery.Options{LostEtcds: []string{"second"}})
		c.ok(err)
		c.NewShard(1, nil) // it lives in main now
		c.restartMembers()
		c.ownerOf("{a}k", "unsealed")
	})
}

// Object storage shows nothing of the first recovery, which shard 0 has acknowledged.
func TestAdditionalEtcdIsLostTwice(t *testing.T) {
	for _, only := range []bool{false, true} {
		t.Run(fmt.Sprint("only=", only), func(t *testing.T) { loseAdditionalEtcdTwice(t, only) })
	}
}

func loseAdditionalEtcdTwice(t *testing.T, only bool) {
	withMoves(t, ShardedOptions{Shards: 2, Nodes: 1, Etcds: []string{"second"}}, func(c *moveTest) {
		c.run(0, 0, "SET {b}k v")
		c.awaitSealed(0, 1)
		a := c.startAppending("c", 50*time.Millisecond)
		c.killShards(1)
		wipe(c.Etcds["second"])
		c.NewShard(1, func(cfg *node.Config) { cfg.SegmentAge = time.Hour })
		c.recoverCluster()
		c.awaitMove(c.request(0, 1, 0), "has moved the slot", func(m *etcdfence.Move) bool { return m.Phase == etcdfence.MoveMoved })
		c.killShards(1)
		wipe(c.Etcds["second"])
		c.NewShard(1, nil)
		selected := clusterlog.Selection{Shard: 1, Only: only}
		preview, err := c.recovery().Recover(c.ctx, selected, recovery.Options{DryRun: true})
		c.ok(err)
		done, err := c.recovery().Recover(c.ctx, selected, recovery.Options{})
		if c.ok(err); preview.Shards[0].EpochBase != done.Shards[0].EpochBase {
			c.t.Errorf("the epoch base is %d, and %d in a dry run", done.Shards[0].EpochBase, preview.Shards[0].EpochBase)
		}
		c.restartMembers()
		c.ownerOf("{b}k", "v")
		if a.check(0); len(a.failed) > 0 {
			c.t.Errorf("writes to shard 0 have failed: %v", a.failed)
		}
	})
}

func TestRecoveryAcceptsTheLossOfSegmentsShardByShard(t *testing.T) {
	withMoves(t, ShardedOptions{Shards: 2, Nodes: 1}, func(c *moveTest) {
		for _, value := range []string{"kept", "deleted", "later"} {
			c.run(0, 0, "SET {b}k "+value)
			c.run(1, 0, "SET {a}k "+value)
			c.awaitSealed(0, 1)
		}
		c.killShards(0, 1)
		wipe(c.World.Etcd)
		var whole [2]uint64
		for n := range whole {
			segments, err := c.repo().ShardObjects(n).List(c.ctx)
			c.ok(err)
			gone := segments[len(segments)-2]
			c.ok(c.Admin.Store.Delete(c.ctx, gone.Key))
			whole[n] = gone.First - 1
		}
		_, err := c.tryRecovery(c.ctx, recovery.Options{})
		for n, upTo := range whole {
			if !errors.Is(err, s3segments.ErrMissing) || !strings.Contains(err.Error(), fmt.Sprint("shard ", n)) {
				c.t.Fatalf("before the loss in shard %d is accepted: %v", n, err)
			}
			_, err = c.recovery().Recover(c.ctx, clusterlog.Selection{Shard: n, Only: true}, recovery.Options{UpTo: upTo})
		}
		c.ok(err)
		c.restartMembers()
		c.ownerOf("{a}k", "kept")
		c.ownerOf("{b}k", "kept")
	})
}

func TestRemovedShardIsKeptForTheRetention(t *testing.T) {
	withMoves(t, ShardedOptions{Shards: 2, Nodes: 1, Etcds: []string{"second"}}, func(c *moveTest) {
		chain := c.startChain(100 * time.Millisecond)
		time.Sleep(time.Second)
		c.saveShard(1)
		before := time.Now()
		c.replaceShard(1, 2)
		chain.stop()
		time.Sleep(10 * time.Second)
		wipe(c.Etcds["second"]) // it has only the removed shard
		reach := func() time.Time {
			t, err := c.Etcd.Topology(c.ctx)
			c.ok(err)
			from, err := c.repo().ClusterReach(c.ctx, t, c.logs().Head)
			c.ok(err)
			c.checkCut(chain, nil, from)
			return from
		}
		if deleted := c.collectRemoved(time.Minute); deleted > 0 || reach().After(before) {
			c.t.Errorf("within the retention, %d objects were deleted and the earliest moment is %v", deleted, reach())
		}
		c.checkCut(chain, nil, before)

		c.collectRemoved(5 * time.Second)
		if left, err := c.repo().DataLeft(c.ctx, 1); err != nil || left != "" || !reach().After(before) {
			c.t.Errorf("after the retention, %q is left and the earliest moment is %v: %v", left, reach(), err)
		}
		if _, err := c.repo().CreateCut(c.ctx, c.logs(), snapshot.CreateOptions{At: before}); !errors.Is(err, snapshot.ErrOutOfReach) {
			c.t.Errorf("a moment that needs the removed shard: %v", err)
		}
	})
}
