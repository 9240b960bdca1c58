package sim

import (
	"context"
	"fmt"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdset"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/jobs/changes"
	"github.com/redoubtdb/redoubt/jobs/restore"
	"github.com/redoubtdb/redoubt/node"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
	"github.com/redoubtdb/redoubt/test/sim/fabric"
	"github.com/redoubtdb/redoubt/test/sim/memetcd"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// etcdOfShard is where shards 0, 1 and 2 of onThreeEtcds live.
var etcdOfShard = []string{etcdset.Main, "b", "c"}

func onThreeEtcds() ShardedOptions {
	return ShardedOptions{Shards: 3, Nodes: 1, Etcds: etcdOfShard[1:]}
}

// outage is long enough for leases to expire, and for every watch to be read again.
const outage = 12 * time.Second

func TestMoveSurvivesAnOutageOfAnyEtcd(t *testing.T) {
	testenv.Extended(t)
	for down, name := range etcdOfShard {
		for _, at := range phasesOfAMove[2:7] { // around the handover
			t.Run(fmt.Sprint(name, ",", at.phase), func(t *testing.T) {
				withMoves(t, onThreeEtcds(), func(c *moveTest) {
					c.run(1, 0, "SET c kept")
					moving, a := slot.Of([]byte("c")), c.startAppending("c", 200*time.Millisecond)
					reached := c.when(map[bool]int{false: 1, true: 2}[at.ofTarget], at.phase)
					id := c.moveRange(1, 2, moving, moving)
					c.wait(reached)
					c.Shards[down].etcd().LoseQuorum()
					time.Sleep(6 * time.Second)
					for shard, staying := range []string{"b", "g", "a"} {
						if shard != down {
							c.want(shard, "INCR "+staying, "1")
						}
					}
					c.Shards[down].etcd().Start()
					c.finish(id, etcdfence.MoveDone)
					c.ownerOf("c", "kept")
					if a.check(2); down == 0 && (len(a.failed) > 0 || a.longest > time.Second) {
						c.t.Errorf("the longest write took %v, and these failed: %v", a.longest, a.failed)
					}
				})
			})
		}
	}
}

// wantMessages expects that what one shard publishes reaches a new subscriber on another.
func (c *moveTest) wantMessages(from, to int) subscriber {
	c.t.Helper()
	s := shardedTest{c.Sharded, c.t}.subscribe(c.primary(to), "subscribe", "news")
	c.run(from, 0, "PUBLISH news first")
	s.want(bulks("message", "news", "first"))
	return s
}

func TestClientsOfOtherShardsOutlastAnEtcdOutage(t *testing.T) {
	testenv.Extended(t)
	for down, name := range etcdOfShard[:2] {
		t.Run(name, func(t *testing.T) {
			withMoves(t, onThreeEtcds(), func(c *moveTest) {
				other := 1 - down
				c.run(0, 0, createItems)
				c.addItems(c.Client(), 12)
				s, blocked := c.wantMessages(other, 2), shardedTest{c.Sharded, c.t}.dial(c.primary(2))
				blocked.Send("BLPOP {a}queue 0")
				c.Shards[down].etcd().LoseQuorum()
				time.Sleep(outage)
				c.run(other, 0, "PUBLISH news second")
				s.want(bulks("message", "news", "second"))
				c.run(2, 0, "RPUSH {a}queue job")
				if got := blocked.Reply(); !strings.Contains(got, "job") {
					c.t.Errorf("BLPOP: %q", got)
				}
				c.want(2, "FT.SEARCH items * LIMIT 0 0", "error CLUSTERDOWN")

				// The node stays registered, since nothing expires in its etcd.
				resume := c.Shards[down].Nodes[0].Pause()
				time.Sleep(outage)
				c.wantMessages(other, 2).wantNothing(outage, false)
				resume()

				// A primary with an uncommitted write that another node has overtaken loads its data again.
				writer := shardedTest{c.Sharded, c.t}.dial(c.primary(2))
				heal := c.Fabric.Add(fabric.Rule{From: "s2n1", To: "c", Effect: fabric.Refuse})
				writer.Send("SET a uncommitted")
				time.Sleep(10 * time.Second)
				c.ok(leadBriefly(c.ctx, c.Shards[2].Fence))
				heal()
				c.want(2, "INCR a", "1")

				c.Shards[down].etcd().Start()
				c.ok(c.AwaitHealthy(c.ctx))
				c.want(2, "FT.SEARCH items * LIMIT 0 0", "[12]")
			})
		})
	}
}

// Only the unavailable etcd knows where the removed shard's slots have gone.
func TestNodeThatStartsWithoutAnEtcdListsAllSlots(t *testing.T) {
	withMoves(t, ShardedOptions{Shards: 2, Nodes: 1, Etcds: []string{"b"}}, func(c *moveTest) {
		_, err := c.Etcd.PlaceShard(c.ctx, 2, "b")
		c.ok(err)
		c.replaceShard(1, 2)
		c.Etcds["b"].Stop()
		c.primary(0).Stop()
		c.Shards[0].StartAll()
		c.want(0, "INCR b", "1")
		//lint:ignore SA1019 most cluster clients read CLUSTER SLOTS
		ranges, err := c.client(c.primary(0).Addr, 0).ClusterSlots(c.ctx).Result()
		c.ok(err)
		listed := 0
		for _, r := range ranges {
			listed += r.End - r.Start + 1
		}
		if listed != slot.Count {
			c.t.Errorf("CLUSTER SLOTS is %v", ranges)
		}
		c.Etcds["b"].Start()
		c.want(0, "GET a", "error MOVED 15495 "+c.primary(2).Addr)
	})
}

func TestOtherShardsKeepServingWhenMainLosesData(t *testing.T) {
	for _, loss := range []string{"empty", "unsharded", "two shards"} {
		t.Run(loss, func(t *testing.T) {
			withMoves(t, ShardedOptions{Nodes: 1, Etcds: etcdOfShard[1:]}, func(c *moveTest) {
				backups := map[string]memetcd.Backup{"empty": memetcd.New().Backup(), "unsharded": c.World.Etcd.Backup()}
				c.joinShard(1)
				backups["two shards"] = c.World.Etcd.Backup()
				c.joinShard(2)
				for shard := 1; shard <= 2; shard++ {
					r := slot.Split(3)[shard]
					c.finish(c.moveRange(0, shard, r.First, r.Last), etcdfence.MoveDone)
				}
				c.World.Etcd.Stop()
				time.Sleep(3 * time.Second) // longer than a lease
				rollBack(c.World.Etcd, backups[loss])
				time.Sleep(outage)
				for shard := 1; shard <= 2; shard++ {
					key := keyOfShard[shard]
					c.want(shard, "INCR "+key, "1")
					c.want(3-shard, "GET "+key, fmt.Sprint("error MOVED ", slot.Of([]byte(key)), " ", c.primary(shard).Addr))
					c.wantMessages(shard, 3-shard)
				}

				// Shard 0 has all slots according to main, and must not serve them.
				for range 2 {
					if c.Shards[0].Nodes[0].Is(node.RolePrimary) {
						c.t.Fatal("shard 0 has a primary")
					}
					c.killShards(0)
					c.Shards[0].StartAll()
					time.Sleep(outage)
				}
				c.killShards(0)
				c.AddEtcd("b")
				c.AddEtcd("c")
				c.recoverCluster()
				c.ownerOf("a", "1")
				c.ownerOf("c", "1")
			})
		})
	}
}

// A supervisor may keep restarting the nodes of a removed shard. Only main tells them that it was removed.
func TestRemovedShardZeroStaysDownWhenMainLosesData(t *testing.T) {
	for _, loss := range []string{"empty", "unsharded"} {
		t.Run(loss, func(t *testing.T) {
			withMoves(t, ShardedOptions{Nodes: 1, Etcds: []string{"b"}}, func(c *moveTest) {
				backups := map[string]memetcd.Backup{"empty": memetcd.New().Backup(), "unsharded": c.World.Etcd.Backup()}
				c.joinShard(1)
				c.finish(c.moveRange(0, 1, 0, slot.Count-1), etcdfence.MoveDone)
				c.setShardState(0, etcdfence.Removed)
				c.killShards(0)
				time.Sleep(outage)
				c.saveShard(1)
				if c.collectRemoved(0) == 0 {
					c.t.Fatal("the removed shard's log was kept")
				}
				rollBack(c.World.Etcd, backups[loss])
				c.Shards[0].StartAll()
				time.Sleep(outage)
				if c.Shards[0].Nodes[0].Is(node.RolePrimary) {
					c.t.Errorf("shard 0 has a primary, whose reply to a write is %s", c.on(0, 0, "INCR", "a"))
				}
				c.want(1, "INCR a", "1")
			})
		})
	}
}

func TestUsersAndParametersOutliveAnEmptyMain(t *testing.T) {
	managed := false
	configure := func(cfg *node.Config) { cfg.ManagedUsers, cfg.ManagedParameters = managed, managed }
	withMoves(t, ShardedOptions{Shards: 2, Nodes: 1, Etcds: []string{"b"}, Configure: configure}, func(c *moveTest) {
		const prefix, rules = "/redoubt/" + Cluster + "/", `{"rules":"on nopass ~* &* +@all"}`
		put := func(key, value string) {
			_, err := c.Admin.Etcd.Put(c.ctx, prefix+key, value)
			c.ok(err)
		}
		put("users/default", rules)
		put("users/old", rules)
		put("parameters/maxmemory-samples", `{"value":"7"}`)
		c.primary(1).Stop()
		managed = true
		c.Shards[1].StartAll()
		c.want(1, "INCR a", "1")

		wipe(c.World.Etcd)
		time.Sleep(outage)
		c.want(1, "INCR a", "2")
		c.want(1, "CONFIG GET maxmemory-samples", "[maxmemory-samples 7]")

		put("users/default", rules)
		time.Sleep(time.Second)
		c.want(1, "ACL USERS", "[default]")
		_, err := c.Admin.Etcd.Delete(c.ctx, prefix+"users/default")
		c.ok(err)
		time.Sleep(2 * time.Second)
		c.want(1, "INCR a", "error NOAUTH")
	})
}

func TestLiveRestoreSpansEtcdsAndWaitsOutAnOutage(t *testing.T) {
	for down, name := range etcdOfShard[:2] {
		t.Run(name, func(t *testing.T) {
			withMoves(t, onThreeEtcds(), func(c *moveTest) {
				for shard, key := range keyOfShard {
					c.run(shard, 0, "SET "+key+" kept")
				}
				time.Sleep(time.Second)
				at := time.Now()
				c.finish(c.request(0, 1, 0), etcdfence.MoveDone)
				c.run(1, 0, "FLUSHALL")
				c.run(2, 0, "FLUSHALL")
				a := c.startAppending("a", 100*time.Millisecond)
				r := restore.Open(clusterlog.Open(c.Admin.Etcd, c.Admin.Store, nil, Cluster, nil), 0, restore.Primary{
					Dial: func(ctx context.Context, shard int) (net.Conn, error) {
						return c.Admin.Network.DialContext(ctx, "tcp", c.Shards[shard].Nodes[0].Addr)
					},
				})
				plan, err := r.Plan(c.ctx, restore.Request{At: at}, nil)
				c.ok(err)
				defer plan.Close()
				etcd := c.Shards[down].etcd()
				etcd.LoseQuorum()
				defer time.AfterFunc(outage, etcd.Start).Stop()
				_, err = plan.Apply(c.ctx, nil)
				c.ok(err)
				a.check(2)
				for _, key := range keyOfShard {
					c.ownerOf(key, "kept")
				}
			})
		})
	}
}

// followChanges runs one stream until the test ends. wantNext expects its next change.
func (c *moveTest) followChanges() (wantNext func(command string)) {
	stream, err := c.changeSource().Open(c.ctx, changes.Options{From: c.from("now")})
	c.ok(err)
	got := make(chan string, 100)
	var running sync.WaitGroup
	c.t.Cleanup(running.Wait)
	running.Go(func() {
		defer stream.Close()
		got <- fmt.Sprint(stream.Run(c.ctx, func(b changes.Batch) error {
			for _, change := range b.Changes {
				got <- fmt.Sprintf("%s", change.Effects[0].Command)
			}
			return nil
		}))
	})
	return func(command string) {
		c.t.Helper()
		select {
		case next := <-got:
			if next != "["+command+"]" {
				c.t.Fatalf("the stream has %s, want %s", next, command)
			}
		case <-time.After(recoverWithin):
			c.t.Fatalf("the stream lacks %s", command)
		}
	}
}

func TestChangesOfOtherShardsContinueDuringAnEtcdOutage(t *testing.T) {
	for down, name := range etcdOfShard[:2] {
		t.Run(name, func(t *testing.T) {
			withMoves(t, onThreeEtcds(), func(c *moveTest) {
				wantNext := c.followChanges()
				c.Shards[down].etcd().LoseQuorum()
				time.Sleep(outage)
				c.run(2, 0, "SET a 1\nFLUSHALL")
				wantNext("SET a 1")
				wantNext("FLUSHALL")
				c.Shards[down].etcd().Start()
				c.run(down, 0, "SET "+keyOfShard[down]+" 1")
				wantNext("SET " + keyOfShard[down] + " 1")
			})
		})
	}
}

func TestChangesAndHistoryOutliveARetiredEtcd(t *testing.T) {
	withMoves(t, ShardedOptions{Shards: 2, Nodes: 1, Etcds: etcdOfShard[1:]}, func(c *moveTest) {
		wantNext := c.followChanges()
		c.run(1, 0, "SET a 1")
		c.replaceShard(1, 2)
		c.run(2, 0, "SET a 2")
		operator := c.Process("operator", Cluster)
		// The stream finds the shard's keys deleted, and misses the change of the registry.
		heal := c.Fabric.Add(fabric.Rule{From: "admin", To: memetcd.Host, Effect: fabric.Refuse})
		time.Sleep(outage)
		c.ok(await(c.ctx, "the etcd is removed", func(ctx context.Context) error { return etcdfence.RemoveEtcd(ctx, operator.Etcd, "b") }))
		time.Sleep(outage)
		heal()
		c.Etcds["b"].Stop()
		time.Sleep(outage)
		c.run(2, 0, "SET a 3")
		for i := range 3 {
			wantNext(fmt.Sprint("SET a ", i+1))
		}
		c.wantHistory("a", "1 SET a 1", "2 SET a 2", "2 SET a 3")
	})
}
