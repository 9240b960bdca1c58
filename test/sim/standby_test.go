package sim

import (
	"errors"
	"fmt"
	"strconv"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/jobs/recovery"
	"github.com/redoubtdb/redoubt/node"
	"github.com/redoubtdb/redoubt/region/bucketfeed"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
	"github.com/redoubtdb/redoubt/snapshot/keyring"
	"github.com/redoubtdb/redoubt/test/bubble"
	"github.com/redoubtdb/redoubt/test/keytest"
	"github.com/redoubtdb/redoubt/test/sim/fabric"
	"github.com/redoubtdb/redoubt/test/sim/mems3"
	"github.com/redoubtdb/redoubt/wal"
	"github.com/redoubtdb/redoubt/wal/level"
)

const standbyRefusal = "READONLY You can't write against a standby cluster"

func TestStandbyServesReadsAndChangesNothing(t *testing.T) {
	withStandby(t, nil, func(a, b *side) {
		blocked := b.dial(b.leader())
		blocked.Send("XREAD BLOCK 0 STREAMS s 0")
		a.run("XADD s 1-1 f v", "1-1")
		a.run("SET brief 1 EX 10", "OK")
		a.run(`SCRIPT LOAD "return 1"`, "e0e1f9")
		a.syncTo(b)
		if got := blocked.Line(); got != "*1" {
			b.t.Fatalf("the blocked reader got %q", got)
		}
		time.Sleep(11 * time.Second)
		conn := b.dial(b.leader())
		for _, step := range [][2]string{
			{"GET k", "1"}, {"EXISTS brief", ":0"}, {"ROLE", "master"}, {"INFO redoubt", "region_role:standby"}, {"WAIT 1 0", ":1"},
			{`EVAL "return redis.call('get','k')" 0`, "1"}, {`EVAL "return redis.call('publish','c','m')" 0`, ":0"},
			{"SCRIPT FLUSH", "OK"}, {"CONFIG SET notify-keyspace-events KEA", "OK"},
			{"SET k 2", standbyRefusal}, {"FLUSHALL", standbyRefusal}, {"BLPOP q 0", standbyRefusal}, {"FUNCTION FLUSH", standbyRefusal},
			{"FT.CREATE i SCHEMA f TEXT", standbyRefusal}, {"DEBUG POPULATE 1", standbyRefusal},
			{`EVAL "return redis.call('del','k')" 0`, standbyRefusal},
			{"CONFIG SET maxmemory 1 maxmemory-policy allkeys-lru", "OK"}, {"SET k 2", standbyRefusal},
			{"MULTI", "OK"}, {"GET k", "QUEUED"}, {"SET k 2", standbyRefusal}, {"EXEC", "EXECABORT"},
		} {
			b.want(conn, step[0], step[1])
		}
		time.Sleep(time.Second)
		b.want(conn, "INFO stats", "expired_keys:0")
		a.syncTo(b)
		b.wantNoReload()
	})
}

func TestStandbyFollowsThroughFaults(t *testing.T) {
	master := keytest.File(t)
	withStandby(t, []string{master}, func(a, b *side) {
		backup := b.World.Etcd.Backup()
		for i, fault := range []func(){
			func() { a.leader().Kill(); a.leader(); a.start() },
			func() { b.leader().Kill(); b.leader(); b.start() },
			func() { b.leader().Stop(); b.start() },
			func() {
				ring := keyring.New(keytest.Open(a.t, master), a.Admin.Store, Cluster).Shard(0)
				a.ok(errors.Join(ring.Refresh(a.ctx), ring.Advance(a.ctx, 1)))
				a.ok(a.shard.Fence.PublishDataKey(a.ctx, 2, ring.Held().Encode()))
				a.awaitInfo("encryption_data_key:2")
			},
			func() {
				defer b.Fabric.Add(fabric.Rule{To: mems3.Host, Effect: fabric.Refuse})()
				b.awaitInfo("object_storage:away")
				b.run("EXISTS k", ":1")
			},
			func() { rollBack(b.World.Etcd, backup) },
			func() { // the bucket is ahead of the pointer when the nodes load
				b.kill()
				a.run("SET other 1", "OK")
				a.awaitSealed()
				a.copyTo(b, segmentsFolder)
				b.start()
			},
		} {
			fault()
			a.run("INCR k", strconv.Itoa(i+2))
			a.syncTo(b)
			b.run("INCR k", standbyRefusal)
		}
		a.switchTo(b, 2)
		b.run("INCR k", "9")
		b.awaitInfo("encryption_data_key:2")
		b.syncTo(a)
	})
}

func TestSwitchoverKeepsDataAndConnections(t *testing.T) {
	withStandby(t, nil, func(a, b *side) {
		for i := range 4 {
			leader, replica := b.roles(0)
			_, via := a.roles(0)
			next, old, worker := b.dial(&Node{Addr: replica.PrimaryAddr}), a.dial(&Node{Addr: via.PrimaryAddr}), a.dial(&Node{Addr: via.PrimaryAddr})
			worker.Send("BLPOP queue 0")
			b.want(next, "INCR k", standbyRefusal)
			a.want(old, "INCR k", strconv.Itoa(2*i+2))
			fresh := a.dial(via)
			a.want(fresh, "CLIENT FRESH ON", "OK")
			a.want(fresh, "GET k", strconv.Itoa(2*i+2))
			a.switchTo(b, uint64(i+2))
			a.want(fresh, "GET k", "MASTERDOWN No fresh read: this cluster is a standby")
			a.want(old, "INCR k", standbyRefusal)
			a.want(old, "GET k", "READONLY You can't read against a standby cluster")
			a.want(old, "READONLY", "OK")
			a.want(old, "GET k", strconv.Itoa(2*i+2))
			a.want(worker, "PING", standbyRefusal) // the reply to BLPOP
			b.want(next, "INCR k", strconv.Itoa(2*i+3))
			if b.leader() != leader {
				b.t.Errorf("%s has lost the lead in a switchover", leader.ID)
			}
			b.syncTo(a)
			a, b = b, a
		}
		for _, s := range []*side{a, b} {
			s.wantNoReload()
			s.snapshot("after")
			s.kill()
			s.start()
			conn := s.dial(s.leader())
			s.want(conn, "READONLY", "OK")
			s.want(conn, "GET k", "9")
		}
	})
}

func TestEndOfTheLogSurvivesACrashAndCanBeCancelled(t *testing.T) {
	withStandby(t, nil, func(a, b *side) {
		for i := range uint64(8) { // from before the first segment until after the last
			a.run("INCR k", fmt.Sprint(i+2))
			primary := a.leader()
			a.ok(a.modes.End(a.ctx, i+2, "other"))
			time.Sleep(time.Duration(i) * 15 * time.Millisecond)
			primary.Kill()
			a.awaitPhase(etcdfence.Ended)
			a.run("INCR k", standbyRefusal)
			a.ok(a.modes.Resume(a.ctx, i+2))
			a.awaitPhase(etcdfence.Writing)
			a.start()
		}
		a.syncTo(b)
	})
}

func TestWritesContinueWhileTheLogCannotBeSealedForASwitchover(t *testing.T) {
	withStandby(t, nil, func(a, b *side) {
		heal := a.Fabric.Add(fabric.Rule{To: mems3.Host, Effect: fabric.Refuse})
		a.run("INCR k", "2")
		a.ok(a.modes.End(a.ctx, 2, "other"))
		time.Sleep(5 * time.Second)
		a.run("INCR k", "3")
		heal()
		a.switchTo(b, 2)
		b.run("INCR k", "4")
	})
}

func TestEndedLogStaysEndedAfterARecovery(t *testing.T) {
	withStandby(t, nil, func(a, b *side) {
		a.switchTo(b, 2)
		a.kill()
		wipe(a.World.Etcd)
		_, err := recoveryOf(a.Admin, a.repo()).Recover(a.ctx, clusterlog.Selection{}, recovery.Options{})
		a.ok(err)
		a.start()
		a.run("INCR k", standbyRefusal)
		a.ok(a.modes.Follow(a.ctx, 2))
		b.run("INCR k", "2")
		b.syncTo(a)
	})
}

func TestPromotionIgnoresLateObjectsAndTheOldSideRejoins(t *testing.T) {
	withStandby(t, nil, func(a, b *side) {
		point, err := b.modes.Freeze(b.ctx, 2)
		b.ok(err)
		for range 5 {
			a.run("INCR lost", ":")
		}
		a.awaitSealed()
		a.snapshot("late")
		a.copyTo(b, segmentsFolder, snapshotsFolder)
		time.Sleep(2 * time.Second)
		point.EpochBase = 1 << 40
		b.ok(b.modes.Write(b.ctx, 2, point.Position(), point.EpochBase))
		b.awaitPhase(etcdfence.Writing)
		b.run("INCR k", "2")
		b.kill()
		b.start()
		b.run("EXISTS lost", ":0")
		for range 5 {
			b.run("INCR kept", ":")
		}

		old := a.leader()
		a.run("INCR lost", "6")
		a.ok(a.modes.Fence(a.ctx, 2))
		for range 2 {
			if reply, err := old.Do(a.ctx, "INCR", "lost"); err == nil {
				a.t.Fatalf("a fenced shard has acknowledged a write: %v", reply)
			}
			time.Sleep(5 * time.Second)
		}
		a.awaitState("the head is kept", func(st etcdfence.State) bool { return st.HeadEntries == 1 && st.Leader == nil })
		a.ok(a.modes.Rewind(a.ctx, 2, point))
		for _, n := range a.shard.Nodes {
			a.wantExit(n, node.ErrRestart.Error())
		}
		a.start()
		b.syncTo(a)
		b.switchTo(a, 3)
		a.kill()
		a.start()
		a.run("EXISTS lost", ":0")
	})
}

func TestStandbyThatIsTooFarBehindStartsFromASnapshot(t *testing.T) {
	withStandby(t, nil, func(a, b *side) {
		a.run("INCR k", "2")
		gone := a.awaitSealed().Segment
		a.snapshot("bridge")
		a.ok(a.Admin.Store.Delete(a.ctx, gone))
		a.run("INCR k", "3")
		a.awaitSealed()
		a.copyTo(b, segmentsFolder)
		b.awaitInfo("standby_error:.*too far behind")
		b.run("GET k", "1")
		a.copyTo(b, snapshotsFolder)
		a.syncTo(b)

		// A promotion needs no running node to find the end.
		c := newSide(a.t, nil)
		c.ok(c.modes.Create(c.ctx, 1))
		a.copyTo(c, segmentsFolder, snapshotsFolder)
		end, err := bucketfeed.New(c.shard.Fence, s3segments.NewShard(c.Admin.Store, 0), c.repo()).Drain(c.ctx)
		if want := a.awaitSealed(); err != nil || end.Position() != want.Position() {
			c.t.Fatalf("drained to %v, want %v: %v", end.Position(), want.Position(), err)
		}
	})
}

func TestStandbyNamesASegmentThatItCannotFollow(t *testing.T) {
	for text, spoil := range map[string]func(at *wal.Position, format *int){
		"newer version": func(_ *wal.Position, format *int) { *format++ },
		"continues":     func(at *wal.Position, _ *int) { at.Chain++ },
	} {
		t.Run(text, func(t *testing.T) {
			withStandby(t, nil, func(_, b *side) {
				at, format := b.awaitSealed().Position(), level.Newest
				spoil(&at, &format)
				e := at.Next(wal.KindEffects, at.Epoch, 1, nil)
				e.Level = format
				w := s3segments.NewWriter(s3segments.Header{Cluster: Cluster, Epoch: at.Epoch, Base: at})
				b.ok(w.Add(e))
				body, _, err := w.Finish()
				b.ok(err)
				b.ok(b.Admin.Store.Put(b.ctx, fmt.Sprintf("%s%020d-%020d-%d.seg", segmentsFolder, e.Seq, e.Seq, e.Epoch), body, s3segments.PutOptions{}))
				b.awaitInfo("standby_error:.*" + text)
				b.run("GET k", "1")
				if now := b.awaitSealed(); now.Seq != at.Seq {
					b.t.Fatalf("the pointer has moved to %d", now.Seq)
				}
			})
		})
	}
}

func TestStandbyForgetsShardsThatAPromotionHasDiscarded(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		c, ctx := shardedTest{newSharded(t, ShardedOptions{Nodes: 1}), t}, t.Context()
		_, err := c.Etcd.CreateTopology(ctx, 2)
		c.ok(err)
		for n := range 2 {
			c.ok(etcdfence.Modes{Shard: c.NewShard(n, nil).Fence}.Create(ctx, 1))
			c.Shards[n].StartAll()
		}
		c.ok(c.AwaitHealthy(ctx))
		conn := c.dial(c.Shards[0].Nodes[0])
		c.want(conn, "CLUSTER INFO", "cluster_known_nodes:2")
		_, err = c.Admin.Etcd.Delete(ctx, "/redoubt/"+Cluster+"/topology")
		c.ok(err)
		time.Sleep(time.Second)
		c.want(conn, "CLUSTER INFO", "cluster_known_nodes:1")
	})
}

func TestNodeOfAStandbyCreatesNoShard(t *testing.T) {
	withStandby(t, nil, func(_, b *side) {
		early := b.NewShard(1, nil)
		early.StartAll()
		time.Sleep(3 * time.Second)
		b.ok(etcdfence.Modes{Shard: early.Fence}.Create(b.ctx, 1))
		b.ok(early.AwaitHealthy(b.ctx))
	})
}
