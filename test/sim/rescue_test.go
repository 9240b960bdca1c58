package sim

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/jobs/recovery"
	"github.com/redoubtdb/redoubt/node"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot/rescue"
	"github.com/redoubtdb/redoubt/test/sim/fabric"
	"github.com/redoubtdb/redoubt/test/sim/memetcd"
	"github.com/redoubtdb/redoubt/test/sim/mems3"
	"github.com/redoubtdb/redoubt/test/testenv"
)

func neverSeal(cfg *node.Config) { cfg.SegmentAge = time.Hour }

// rebuild runs a Rescue up to its release. The end of ctx kills it.
func rebuild(ctx context.Context, r *recovery.Rescue) (*recovery.Outcome, error) {
	if needed, err := r.Ask(ctx); !needed {
		return &recovery.Outcome{}, err
	}
	for _, step := range []func(context.Context) error{r.Check, r.Save, r.Confirm, r.Stop} {
		if err := step(ctx); err != nil {
			return nil, err
		}
	}
	return r.Rebuild(ctx)
}

func runRescue(ctx context.Context, r *recovery.Rescue) (_ *recovery.Outcome, err error) {
	defer func() { err = errors.Join(err, r.Close(ctx)) }()
	out, err := rebuild(ctx, r)
	if err != nil {
		return nil, err
	}
	return out, r.Release(ctx)
}

// rescue recovers the cluster while its nodes run, and expects a loss for each shard that needs it.
func (c *moveTest) rescue(want ...recovery.Loss) {
	c.t.Helper()
	out, err := runRescue(c.ctx, &recovery.Rescue{Cluster: c.recovery(), AcceptLoss: slices.Contains(want, recovery.CertainLoss)})
	c.ok(err)
	c.resumeAfter(out, want...)
}

// resumeAfter does what `redoubt node` does for node.ErrRestart.
func (c *moveTest) resumeAfter(out *recovery.Outcome, want ...recovery.Loss) {
	c.t.Helper()
	if !slices.EqualFunc(out.Rescued, want, func(r recovery.Rescued, l recovery.Loss) bool { return r.Loss == l }) {
		c.t.Errorf("%+v, want the losses %v", out.Rescued, want)
	}
	time.Sleep(5 * time.Second)
	for _, r := range out.Rescued {
		for _, n := range c.Shards[r.Shard].Nodes {
			if slices.Contains(r.Answered, n.ID) && !errors.Is(n.Err(), node.ErrRestart) {
				c.t.Fatalf("%s does not restart: %v", n.ID, n.Err())
			}
		}
	}
	c.restartMembers()
	for addr, client := range c.clients {
		c.ok(client.Close())
		delete(c.clients, addr)
	}
	if found, err := c.recovery().Diagnose(c.ctx, nil); err != nil || len(found) > 0 {
		c.t.Errorf("after the recovery: %v, %v", found, err)
	}
}

// The replica is cut off, and the primary serves nothing because a write is in flight. The new etcd denies both.
func TestRescueKeepsWritesThatOnlyThePrimaryHasSeen(t *testing.T) {
	var denied atomic.Bool
	o := denying(func(clientv3.Op) bool { return denied.Load() })
	withMoves(t, o, func(c *moveTest) {
		primary, a := c.primary(0), c.startAppending("b", 5*time.Millisecond)
		replica := c.Shards[0].Nodes[1-slices.Index(c.Shards[0].Nodes, primary)]
		heal := c.Fabric.Add(fabric.Rule{From: memetcd.Host, To: replica.ID, Effect: fabric.Drop})
		time.Sleep(1500 * time.Millisecond)
		c.World.Etcd.Stop()
		time.Sleep(5 * time.Second)
		if a.stop(); !primary.Is(node.RoleLoading) {
			c.t.Fatal("the primary has no uncommitted write")
		}
		denied.Store(true)
		wipe(c.World.Etcd)
		heal()
		time.Sleep(time.Minute)
		out, err := runRescue(c.ctx, &recovery.Rescue{Cluster: c.recovery()})
		c.ok(err)
		denied.Store(false)
		c.resumeAfter(out, recovery.NoLoss, recovery.NoLoss)
		a.check(0)
	})
}

func TestRescueInEveryPhaseOfAMove(t *testing.T) {
	for _, fromBackup := range []bool{false, true} {
		for _, at := range phasesOfAMove {
			t.Run(fmt.Sprintf("backup=%v,%s", fromBackup, at.phase), func(t *testing.T) {
				if at.phase != migration.Released {
					testenv.Extended(t)
				}
				withMoves(t, ShardedOptions{Shards: 2, Nodes: 1}, func(c *moveTest) {
					backup := map[bool]*memetcd.Server{false: memetcd.New(), true: c.World.Etcd}[fromBackup].Backup()
					c.run(0, 0, "SET {b}k v")
					a := c.startAppending("b", 20*time.Millisecond)
					time.Sleep(100 * time.Millisecond)
					reached := c.when(map[bool]int{false: 0, true: 1}[at.ofTarget], at.phase)
					c.request(0, 1, 0)
					c.wait(reached)
					c.World.Etcd.Stop()
					a.impatient.Store(true)
					time.Sleep(10 * time.Second)
					a.stop()
					rollBack(c.World.Etcd, backup)
					c.rescue(recovery.NoLoss, recovery.NoLoss)
					a.check(c.ownerOf("{b}k", "v"))
				})
			})
		}
	}
}

// Nothing was ever sealed. The head has two epochs, a spilled entry and one in pieces.
func TestRescueOfLargeEntriesIsResumed(t *testing.T) {
	testenv.Extended(t)
	withMoves(t, ShardedOptions{Shards: 2, Configure: neverSeal}, func(c *moveTest) {
		value := make([]byte, 1100<<10)
		_, _ = rand.Read(value)
		c.on(0, 0, "SET", "{b}spilled", value)
		first := c.primary(0)
		first.Kill()
		first.Start()
		time.Sleep(10 * time.Second)
		heal := c.Fabric.Add(fabric.Rule{To: mems3.Host, Effect: fabric.Refuse})
		c.on(0, 0, "SET", "{b}pieces", value)
		time.Sleep(5 * time.Second)
		wipe(c.World.Etcd)
		heal()
		time.Sleep(10 * time.Second)
		for limit := 50 * time.Millisecond; ; limit += 50 * time.Millisecond {
			ctx, cancel := context.WithTimeout(c.ctx, limit)
			_, err := rebuild(ctx, &recovery.Rescue{Cluster: c.recovery()})
			interrupted := ctx.Err() != nil
			if cancel(); !interrupted {
				c.ok(err)
				break
			}
			time.Sleep(2 * time.Second)
		}
		c.rescue(recovery.NoLoss, recovery.NoLoss)
		for _, key := range []string{"{b}spilled", "{b}pieces"} {
			if got, err := c.client(c.primary(0).Addr, 0).Get(c.ctx, key).Bytes(); !bytes.Equal(got, value) {
				c.t.Errorf("%s has %d bytes: %v", key, len(got), err)
			}
		}
	})
}

func TestRescueLeavesHealthyShardsAlone(t *testing.T) {
	withMoves(t, ShardedOptions{Shards: 2, Nodes: 1, Etcds: []string{"second"}, Configure: neverSeal}, func(c *moveTest) {
		a := c.startAppending("c", 200*time.Millisecond)
		c.run(1, 0, "SET {a}k unsealed")
		wipe(c.Etcds["second"])
		c.rescue(recovery.NoLoss)
		c.ownerOf("{a}k", "unsealed")
		if a.check(0); len(a.failed) > 0 {
			c.t.Errorf("writes to shard 0 have failed: %v", a.failed)
		}
	})
}

// Shard 1 has lost nothing, and has a primary in the restored etcd.
func TestRescueStopsShardsThatLookIntact(t *testing.T) {
	withMoves(t, ShardedOptions{Shards: 2, Configure: neverSeal}, func(c *moveTest) {
		backup := c.World.Etcd.Backup()
		c.run(0, 0, "SET {b}k unsealed")
		time.Sleep(100 * time.Millisecond)
		rollBack(c.World.Etcd, backup)
		time.Sleep(20 * time.Second)
		c.run(1, 0, "SET {a}k later")
		c.rescue(recovery.NoLoss, recovery.NoLoss)
		c.ownerOf("{b}k", "unsealed")
		c.ownerOf("{a}k", "later")
	})
}

// The primary of shard 0 dies with etcd. The nodes of shard 1 are stopped, and save their entries as they exit.
func TestRescueWithoutThePrimaryPromisesNothing(t *testing.T) {
	withMoves(t, ShardedOptions{Shards: 2, Configure: neverSeal}, func(c *moveTest) {
		c.run(0, 0, "SET {b}k v")
		c.run(1, 0, "SET {a}k v")
		time.Sleep(100 * time.Millisecond)
		c.primary(0).Kill()
		c.World.Etcd.Stop()
		for _, n := range c.Shards[1].Nodes {
			n.last.stop()
		}
		time.Sleep(time.Minute)
		wipe(c.World.Etcd)
		c.rescue(recovery.PossibleLoss, recovery.PossibleLoss)
		c.ownerOf("{b}k", "v")
		c.ownerOf("{a}k", "v")
	})
}

// Its lease survives the restore, so it notices nothing until it is deposed.
func TestRescueFromAnIdlePrimary(t *testing.T) {
	withMoves(t, ShardedOptions{Shards: 1, Nodes: 1}, func(c *moveTest) {
		c.awaitSealed(0)
		backup := c.World.Etcd.Backup()
		c.run(0, 0, "SET k unsealed")
		rollBack(c.World.Etcd, backup)
		time.Sleep(15 * time.Second)
		c.rescue(recovery.NoLoss)
		c.ownerOf("k", "unsealed")
	})
}

func TestRescueRefusesAKnownLoss(t *testing.T) {
	for _, fromBackup := range []bool{false, true} {
		t.Run(fmt.Sprint("backup=", fromBackup), func(t *testing.T) {
			withMoves(t, ShardedOptions{Shards: 1, Nodes: 1}, func(c *moveTest) {
				c.run(0, 0, "SET k sealed")
				c.awaitSealed(0)
				backup := map[bool]*memetcd.Server{false: memetcd.New(), true: c.World.Etcd}[fromBackup].Backup()
				c.run(0, 0, "SET k unsealed")
				rollBack(c.World.Etcd, backup)
				time.Sleep(15 * time.Second)
				if st, _ := c.Shards[0].Fence.State(c.ctx); st.Leader != nil { // so that the node answers at once
					_, err := c.Admin.Etcd.Revoke(c.ctx, clientv3.LeaseID(st.Leader.LeaseID))
					c.ok(err)
				}
				loseEntries := func() {
					c.ask(c.recovery())()
					time.Sleep(15 * time.Second)
					c.ok(c.Admin.Store.List(c.ctx, rescue.Prefix(0), func(o s3segments.ObjectInfo) error { // as if they were beyond the limit
						if strings.HasSuffix(o.Key, ".entries") {
							return c.Admin.Store.Delete(c.ctx, o.Key)
						}
						return nil
					}))
				}
				loseEntries()
				if _, err := runRescue(c.ctx, &recovery.Rescue{Cluster: c.recovery()}); !errors.Is(err, recovery.ErrWouldLose) {
					c.t.Fatal(err)
				}
				time.Sleep(time.Minute)
				if keys, err := c.Shards[0].Nodes[0].Do(c.ctx, "DBSIZE"); keys != int64(1) {
					c.t.Errorf("the node has %v keys: %v", keys, err)
				}
				c.wantNoRequest()
				loseEntries()
				c.rescue(recovery.CertainLoss)
				c.ownerOf("k", "sealed")
			})
		})
	}
}

func TestRescueRefusesAClusterThatRunsElsewhere(t *testing.T) {
	withMoves(t, ShardedOptions{Shards: 1, Nodes: 1}, func(c *moveTest) {
		a := c.startAppending("b", 500*time.Millisecond)
		cluster := c.secondSite()
		if _, err := runRescue(c.ctx, &recovery.Rescue{Cluster: cluster}); !errors.Is(err, recovery.ErrAlive) {
			c.t.Fatal(err)
		}
		if a.check(0); len(a.failed) > 0 {
			c.t.Errorf("writes have failed: %v", a.failed)
		}
		c.rescue()
	})
}

// A control plane starts no node for a shard that is not in etcd.
func TestRescueCreatesShardsOfWhichNothingIsLeft(t *testing.T) {
	for _, shards := range []int{0, 2} {
		t.Run(fmt.Sprint("shards=", shards), func(t *testing.T) {
			withMoves(t, ShardedOptions{Shards: shards, Nodes: 1, Configure: neverSeal}, func(c *moveTest) {
				topology, err := c.Etcd.Topology(c.ctx)
				c.ok(err)
				for n := range c.Shards {
					c.killShards(n)
				}
				wipe(c.World.Etcd)
				out, err := runRescue(c.ctx, &recovery.Rescue{Cluster: c.recovery(), Topology: topology})
				c.ok(err)
				for n, s := range c.Shards {
					if st, err := s.Fence.State(c.ctx); !st.Initialized || out.Rescued[n].Loss != recovery.PossibleLoss {
						c.t.Errorf("shard %d: %+v, %+v, %v", n, st, out.Rescued, err)
					}
					s.StartAll()
				}
				time.Sleep(10 * time.Second)
				c.want(0, "SET {b}k v", "OK")
			})
		})
	}
}
