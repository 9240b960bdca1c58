package sim

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/jobs/recovery"
	"github.com/redoubtdb/redoubt/node"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
	"github.com/redoubtdb/redoubt/snapshot/logread"
	"github.com/redoubtdb/redoubt/test/keytest"
	"github.com/redoubtdb/redoubt/test/sim/fabric"
	"github.com/redoubtdb/redoubt/test/sim/memetcd"
	"github.com/redoubtdb/redoubt/test/sim/mems3"
	"github.com/redoubtdb/redoubt/test/testenv"
	"github.com/redoubtdb/redoubt/wal"
)

// everyType writes keys of all types whose names begin with K.
const everyType = `
	SET Kstring v EX 10000
	INCR Knumber
	RPUSH Klist a b c
	SADD Kset a 1 2
	ZADD Kzset 1.5 a -inf b
	HSET Khash f 1 g 2
	HEXPIRE Khash 10000 FIELDS 1 f
	EXPIRE Khash 20000
	JSON.SET Kjson $ {"a":[1,2.5,null]}
	JSON.ARRAPPEND Kjson $.a true
	PFADD Khll a b c
	GEOADD Kgeo 13.4 52.5 berlin
	XADD Kstream IDMP producer request * f v
	XADD Kstream * f w
	XGROUP CREATE Kstream group 0
	XREADGROUP GROUP group consumer COUNT 1 STREAMS Kstream >
	XGROUP CREATE Kempty group $ MKSTREAM
	COPY Kset Kcopy
	RENAME Kcopy Krenamed
	SUNIONSTORE Kunion Kset Krenamed
	MOVE Knumber 5`

// values describes all keys of movingSlot on a shard.
func (c *moveTest) values(shard int, keys map[int][]string) (text string) {
	c.t.Helper()
	for _, db := range []int{0, 3, 5} {
		if keys[db] == nil {
			keys[db] = strings.Fields(strings.Trim(c.on(shard, db, "KEYS", "{b}*"), "[]"))
		}
		for _, key := range keys[db] {
			text += fmt.Sprintln(db, key, c.on(shard, db, "DEBUG", "DIGEST-VALUE", key), c.on(shard, db, "PEXPIRETIME", key))
			switch c.on(shard, db, "TYPE", key) {
			case "hash":
				text += c.on(shard, db, "HPEXPIRETIME", key, "FIELDS", 2, "f", "g")
			case "stream":
				text += c.on(shard, db, "XPENDING", key, "group") + c.on(shard, db, "XINFO", "GROUPS", key)
				_, info, _ := strings.Cut(c.on(shard, db, "XINFO", "STREAM", key), "last-generated-id") // after the layout
				text += info
			}
		}
	}
	return text
}

// fill writes keys of a kilobyte to movingSlot.
func (c *moveTest) fill(shard, keys int) {
	c.t.Helper()
	script := `for i = 1, ARGV[1] do redis.call('SET', '{b}fill' .. i, string.rep('x', 1000)) end`
	if reply := c.on(shard, 0, "EVAL", script, 1, "{b}", keys); reply != "<nil>" {
		c.t.Fatal(reply)
	}
}

func (c *moveTest) awaitLoaded(id string) {
	c.t.Helper()
	c.awaitMove(id, "is being copied", func(m *etcdfence.Move) bool { return m.Phase == etcdfence.MoveCopying && m.Progress.TotalKeys > 0 })
}

func (c *moveTest) repo() *snapshot.Repo {
	return snapshot.Open(c.Admin.Store, Cluster, snapshot.Options{MergeMemory: smallMerge})
}

// Keys come from a snapshot, from the log after it, and from the log during the move.
func TestMoveTakesEveryTypeThereAndBack(t *testing.T) {
	withMoves(t, ShardedOptions{Shards: 2}, func(c *moveTest) {
		write := func(prefix string) {
			c.run(0, 0, strings.ReplaceAll(everyType, " K", " "+prefix))
			c.run(0, 3, strings.ReplaceAll(everyType, " K", " "+prefix+"3"))
		}
		write("{b}old")
		write("{c}stays")
		c.fill(0, 100)
		_, err := c.repo().Create(c.ctx, snapshot.CreateOptions{Name: "before", Shards: []snapshot.Source{{Head: c.Shards[0].Fence}}})
		c.ok(err)
		write("{b}logged")
		var listeners []func(time.Duration) (any, error)
		for _, s := range c.Shards {
			for _, n := range s.Nodes {
				db := c.client(n.Addr, 0)
				c.ok(db.ConfigSet(c.ctx, "notify-keyspace-events", "KAn").Err())
				pattern := "__keyspace@*__:{b}old*"
				sub := db.PSubscribe(c.ctx, pattern)
				defer sub.Close()
				_, err := sub.Receive(c.ctx)
				c.ok(err)
				listeners = append(listeners, func(d time.Duration) (any, error) { return sub.ReceiveTimeout(c.ctx, d) })
			}
		}

		id := c.request(0, 1, 20_000)
		c.awaitLoaded(id)
		write("{b}during")
		c.want(1, "DBSIZE", "0")
		keys := map[int][]string{}
		want := c.values(0, keys)
		if m := c.finish(id, etcdfence.MoveDone); m.Progress.Keys == 0 || m.Progress.Keys != m.Progress.TotalKeys || m.Attempts != 1 {
			c.t.Errorf("%+v after %d attempts", m.Progress, m.Attempts)
		}
		if got := c.values(1, keys); got != want {
			c.t.Fatalf("the target has\n%s\nthe source had\n%s", got, want)
		}
		c.want(0, "GET {b}oldstring", "error MOVED")
		c.want(0, fmt.Sprint("CLUSTER COUNTKEYSINSLOT ", movingSlot), "0")
		c.want(0, "GET {c}staysstring", "v")
		for _, receive := range listeners {
			if message, err := receive(time.Millisecond); err == nil {
				c.t.Errorf("the move has caused a notification: %v", message)
			}
		}
		c.wantEqualReplicas()
		c.wantMarked(1)

		want = c.values(1, keys)
		c.finish(c.request(1, 0, 0), etcdfence.MoveDone)
		if got := c.values(0, keys); got != want {
			c.t.Fatalf("the slot has returned with\n%s\nit left with\n%s", got, want)
		}
		c.run(0, 0, "XADD {b}oldstream IDMP producer request * f v")
		c.want(0, "XLEN {b}oldstream", "2")
		c.wantEqualReplicas()
	})
}

// wantMarked expects that a shard's log has keys from a move, and none from clients.
func (c *moveTest) wantMarked(shard int) {
	c.t.Helper()
	marked, log := 0, logread.Log{Segments: s3segments.NewShard(c.Admin.Store, shard), Head: c.Shards[shard].Fence}
	_, err := log.Read(c.ctx, wal.Position{}, 1<<62, func(e *wal.Entry, _ logread.Place) error {
		if e.Kind != wal.KindEffects {
			return nil
		}
		return wal.EachUnitBy(e.Payload, func(by wal.Origin, effects []wal.Effect) error {
			if command.IsMigration(effects[0].Args) && by.Cause == wal.ByMigration {
				marked++
			} else if !command.IsStateEffect(effects[0].Args) {
				return fmt.Errorf("entry %d has %s by %v", e.Seq, effects[0].Args[0], by.Cause)
			}
			return nil
		})
	})
	if c.ok(err); marked == 0 {
		c.t.Error("no unit is marked as a migration")
	}
}

func TestMoveHoldsItsSlotForFiveCommitsAndNoOtherSlot(t *testing.T) {
	withMoves(t, ShardedOptions{Shards: 2}, func(c *moveTest) {
		c.Fabric.Add(fabric.Rule{To: memetcd.Host, Delay: 10 * time.Millisecond})
		c.fill(0, 2000)
		source, target := c.client(c.primary(0).Addr, 0), c.client(c.primary(1).Addr, 0)
		c.ok(errors.Join(source.Ping(c.ctx).Err(), target.Ping(c.ctx).Err()))
		began := time.Now()
		for range 10 {
			c.ok(source.Incr(c.ctx, "{c}n").Err())
		}
		commit := time.Since(began) / 10
		moving, staying := c.startAppending("b", 7*time.Millisecond), c.startAppending("c", 7*time.Millisecond)
		blocked := make(chan error, 1)
		go func() { blocked <- source.BLPop(c.ctx, 0, "{b}queue").Err() }()

		fenced, id := c.when(0, migration.Fenced), c.request(0, 1, 0)
		c.wait(fenced)
		began = time.Now()
		if err := source.StrLen(c.ctx, "{b}fill1").Err(); !redis.HasErrorPrefix(err, "MOVED") {
			c.t.Fatalf("a read after the fence got %v", err)
		}
		if n, err := target.StrLen(c.ctx, "{b}fill1").Result(); n != 1000 {
			c.t.Fatalf("the target answers %d, %v", n, err)
		}
		held := time.Since(began)
		c.finish(id, etcdfence.MoveDone)
		moving.check(1)
		staying.check(0)
		c.t.Logf("a commit takes %v; the slot was held for %v; longest writes: %v moving, %v staying", commit, held, moving.longest, staying.longest)
		if held > 5*commit+10*time.Millisecond || staying.longest > 3*commit {
			c.t.Error("requests were held for too long (virtual time)")
		}
		if len(moving.failed)+len(staying.failed) > 0 {
			c.t.Errorf("writes have failed: %v, %v", moving.failed, staying.failed)
		}
		if err := <-blocked; err == nil || !strings.HasPrefix(err.Error(), "MOVED") {
			c.t.Errorf("the blocked client got %v", err)
		}
	})
}

func TestMoveSurvivesACrashInEveryPhase(t *testing.T) {
	type moment struct {
		ofTarget bool
		phase    migration.Phase
	}
	moments := []moment{
		{true, migration.Copying}, {true, migration.Following}, {true, migration.CaughtUp}, {false, migration.Fenced}, {true, migration.Ready},
		{false, migration.Released}, {true, migration.Acquired}, {false, migration.Deleting},
	}
	for _, killTarget := range []bool{false, true} {
		// At once, the phase's entry is lost if it is the killed primary's. Soon after, it is committed.
		for _, delay := range []time.Duration{0, 3 * time.Millisecond} {
			t.Run(fmt.Sprintf("target=%v,after=%v", killTarget, delay), func(t *testing.T) {
				if delay > 0 {
					testenv.Extended(t)
				}
				withMoves(t, ShardedOptions{Shards: 2}, func(c *moveTest) {
					c.fill(0, 300)
					a, source, target := c.startAppending("b", 50*time.Millisecond), 0, 1
					for _, at := range moments {
						side := map[bool]int{false: source, true: target}
						victim, reached := c.primary(side[killTarget]), c.when(side[at.ofTarget], at.phase)
						id := c.request(source, target, 1<<20)
						c.wait(reached)
						time.Sleep(delay)
						victim.Kill()
						c.finish(id, etcdfence.MoveDone)
						victim.Start()
						c.ok(c.AwaitHealthy(c.ctx))
						source, target = target, source
					}
					a.check(source)
					c.want(source, "DBSIZE", "302")
					c.want(target, "DBSIZE", "0")
					c.wantEqualReplicas()
				})
			})
		}
	}
}

// holdBack keeps a shard's primary from etcd for less than its lease, so that a move stays in its phase.
func (c *moveTest) holdBack(n *Node) (release func()) {
	return c.Fabric.Add(fabric.Rule{From: n.ID, To: memetcd.Host, Effect: fabric.Hold})
}

func TestFlushRestartsAMove(t *testing.T) {
	withMoves(t, ShardedOptions{Shards: 2}, func(c *moveTest) {
		c.fill(0, 600)
		c.run(1, 0, "SET {a}k v")
		id := c.request(0, 1, 200_000)
		c.awaitMove(id, "has copied keys", func(m *etcdfence.Move) bool { return m.Progress.Keys > 0 })
		c.run(1, 0, "FLUSHALL")
		if m := c.finish(id, etcdfence.MoveDone); m.Attempts != 2 {
			c.t.Errorf("%d attempts after a flush of the target", m.Attempts)
		}
		c.want(1, "DBSIZE", "600")

		target, fenced := c.primary(0), c.when(1, migration.Fenced)
		id = c.request(1, 0, 0)
		c.wait(fenced)
		release := c.holdBack(target)
		c.run(1, 0, "FLUSHALL\nSET {b}after v")
		release()
		if m := c.finish(id, etcdfence.MoveDone); m.Attempts != 2 {
			c.t.Errorf("%d attempts after a flush of the fenced source", m.Attempts)
		}
		c.want(0, "KEYS *", "[{b}after]")
		c.wantEqualReplicas()
	})
}

// A client that flushes the target and then the source must not keep the keys that were on their way.
func TestFlushWaitsAtATargetThatIsReady(t *testing.T) {
	withMoves(t, ShardedOptions{Shards: 2}, func(c *moveTest) {
		c.run(0, 0, "SET {b}k v")
		source, ready, id := c.primary(0), c.when(1, migration.Ready), c.request(0, 1, 0)
		c.wait(ready)
		time.AfterFunc(500*time.Millisecond, c.holdBack(source))
		c.run(1, 0, "FLUSHALL")
		c.finish(id, etcdfence.MoveDone)
		c.want(1, "EXISTS {b}k", "0")
	})
}

func TestNothingChangesAFencedSlot(t *testing.T) {
	withMoves(t, ShardedOptions{Shards: 2}, func(c *moveTest) {
		c.run(0, 0, "SET {b}k v\nSET {b}expires v PX 500")
		target, fenced, id := c.primary(1), c.when(0, migration.Fenced), c.request(0, 1, 0)
		c.wait(fenced)
		release := c.holdBack(target)
		time.Sleep(800 * time.Millisecond)
		if got := c.on(0, 0, "EVAL", "return redis.call('SET', '{b}k', 'w')", 0); !strings.Contains(got, "non local key") {
			c.t.Errorf("a script that writes an undeclared key got %q", got)
		}
		c.run(0, 0, "KEYS *\nSCAN 0\nRANDOMKEY")
		release()
		if m := c.finish(id, etcdfence.MoveDone); m.Attempts != 1 {
			c.t.Errorf("%d attempts", m.Attempts)
		}
		c.want(1, "MGET {b}k {b}expires", "[v <nil>]")
	})
}

func TestCancelledOrRefusedMoveLeavesNothingBehind(t *testing.T) {
	withMoves(t, ShardedOptions{Shards: 2}, func(c *moveTest) {
		aborted := func(id, reason string) {
			c.t.Helper()
			if m := c.finish(id, etcdfence.MoveAborted); !strings.Contains(m.Reason, reason) {
				c.t.Errorf("aborted because %q, want %q", m.Reason, reason)
			}
			c.want(0, "DBSIZE", "2000")
			c.want(1, fmt.Sprint("CLUSTER COUNTKEYSINSLOT ", movingSlot), "0")
			c.ok(c.Etcd.RemoveMove(c.ctx, id))
		}
		c.fill(0, 2000)
		began, id := time.Now(), c.request(0, 1, 200_000)
		m := c.awaitMove(id, "has copied a part", func(m *etcdfence.Move) bool { return m.Progress.Bytes > 500_000 })
		if allowed := int64(200_000 * time.Since(began).Seconds()); m.Progress.Bytes > allowed {
			c.t.Errorf("%d bytes were copied, and the rate allows %d", m.Progress.Bytes, allowed)
		}
		c.ok(c.Etcd.CancelMove(c.ctx, id))
		aborted(id, "cancelled")

		aborted(c.request(1, 0, 0), "does not own")

		c.run(1, 0, "SET {a}k v")
		var used int
		_, memory, _ := strings.Cut(c.on(1, 0, "INFO", "memory"), "used_memory:")
		_, err := fmt.Sscan(memory, &used)
		c.ok(err)
		c.run(1, 0, fmt.Sprint("CONFIG SET maxmemory-policy allkeys-lru maxmemory ", used+1<<20))
		aborted(c.request(0, 1, 0), "maxmemory")
		c.want(1, "GET {a}k", "v")
		c.wantEqualReplicas()
	})
}

func TestLargeKeysMoveInPiecesDuringAnS3Outage(t *testing.T) {
	key := keytest.File(t)
	withMoves(t, ShardedOptions{Shards: 2, Configure: func(cfg *node.Config) { cfg.EncryptionKeys = []string{key} }}, func(c *moveTest) {
		script := `for i = 1, 3000 do
			local v = string.rep('x', 100) .. i
			redis.call('RPUSH', '{b}list', v) redis.call('SADD', '{b}set', v) redis.call('ZADD', '{b}zset', i / 7, v)
			redis.call('HSET', '{b}hash', 'f' .. i, v) redis.call('XADD', '{b}stream', '*', 'f', v)
		end`
		if reply := c.on(0, 0, "EVAL", script, 1, "{b}"); reply != "<nil>" {
			c.t.Fatal(reply)
		}
		c.run(0, 0, `SETRANGE {b}string 3000000 end
			SETRANGE {b}string 1000000 middle
			EXPIRE {b}string 10000
			HSET {b}hash f v
			HEXPIRE {b}hash 10000 FIELDS 1 f
			XGROUP CREATE {b}stream group 0
			XADD {b}stream IDMP producer request * f v
			XREADGROUP GROUP group consumer COUNT 20 STREAMS {b}stream >
			XTRIM {b}stream MAXLEN 2990
			XADD {b}stream 9000000000000-1 f deleted
			XDEL {b}stream 9000000000000-1`)
		if reply := c.on(0, 0, "JSON.SET", "{b}json", "$", `["`+strings.Repeat("x", 1200_000)+`"]`); reply != "OK" {
			c.t.Fatal(reply)
		}
		keys := map[int][]string{}
		want := c.values(0, keys)

		s3Down := fabric.Rule{To: mems3.Host, Effect: fabric.Refuse}
		restore, id := c.Fabric.Add(s3Down), c.request(0, 1, 2<<20)
		c.awaitMove(id, "waits for S3", func(m *etcdfence.Move) bool { return m.Progress.Waiting != "" })
		time.Sleep(20 * time.Second)
		restore()
		c.awaitMove(id, "is being copied", func(m *etcdfence.Move) bool { return m.Progress.Bytes > 0 })
		restore = c.Fabric.Add(s3Down)
		c.awaitMove(id, "has moved the slot", func(m *etcdfence.Move) bool { return m.Phase == etcdfence.MoveMoved })
		if got := c.values(1, keys); got != want {
			c.t.Fatalf("the target has\n%s\nthe source had\n%s", got, want)
		}
		time.Sleep(5 * time.Second)
		c.awaitMove(id, "keeps the source's keys", func(m *etcdfence.Move) bool { return m.Phase == etcdfence.MoveMoved })
		restore()
		if m := c.finish(id, etcdfence.MoveDone); m.Attempts != 1 {
			c.t.Errorf("%d attempts", m.Attempts)
		}
		c.wantEqualReplicas()
	})
}

// The cluster has served standalone clients, whose commands span slots, before it gets a second shard.
func TestNewShardGetsOldKeysAndSharedState(t *testing.T) {
	standalone := "127.0.0.1:7501"
	configure := func(cfg *node.Config) {
		if standalone != "" {
			cfg.ClusterEnabled, cfg.ClusterListen, cfg.Listen = false, cfg.Listen, standalone
		}
	}
	withMoves(t, ShardedOptions{Nodes: 1, Configure: configure}, func(c *moveTest) {
		for _, line := range []string{"MSET {b}m 1 {c}m 2", "RPUSH {c}list a b", "LMOVE {c}list {b}list LEFT LEFT", "RENAME {c}m {b}renamed", "SWAPDB 0 3"} {
			c.ok(c.client(standalone, 0).Do(c.ctx, anyWords(line)...).Err())
		}
		standalone = ""
		c.Shards[0].Nodes[0].Stop()
		c.Shards[0].StartAll()
		c.fill(0, 100)
		library := func(name string) {
			c.on(0, 0, "FUNCTION", "LOAD", fmt.Sprintf("#!lua name=%s\nredis.register_function('%[1]s', function() return '%[1]s' end)", name))
		}
		library("before")
		sha := c.on(0, 0, "SCRIPT", "LOAD", "return 7")
		c.run(0, 0, "CONFIG SET notify-keyspace-events xE")
		_, err := c.StartShard(c.ctx, 1)
		c.ok(err)
		c.ok(await(c.ctx, "shard 1 has joined", func(ctx context.Context) error {
			_, err := c.Etcd.UpdateTopology(ctx, func(t *etcdfence.Topology) error {
				if t.Shard(1) == nil {
					t.Shards = append(t.Shards, etcdfence.ShardEntry{Number: 1, State: etcdfence.Joining})
				}
				return nil
			})
			return err
		}))
		id := c.request(0, 1, 50_000)
		c.awaitLoaded(id)
		library("during")
		c.finish(id, etcdfence.MoveDone)
		if got := c.on(1, 3, "MGET", "{b}m", "{b}renamed") + c.on(1, 3, "LRANGE", "{b}list", 0, -1) + c.on(1, 3, "DBSIZE"); got != "[1 2][a]3" {
			c.t.Errorf("got %s", got)
		}
		c.want(1, "FCALL before 0", "before")
		c.want(1, "FCALL during 0", "during")
		c.want(1, "EVALSHA "+sha+" 0", "7")
		c.want(1, "CONFIG GET notify-keyspace-events", "[notify-keyspace-events xE]")
	})
}

// loseHead kills a shard's nodes, deletes its keys in etcd, and recovers it from S3.
func (c *moveTest) loseHead(shard int) {
	c.t.Helper()
	s := c.Shards[shard]
	for _, n := range s.Nodes {
		n.Kill()
	}
	time.Sleep(2 * etcdfence.DefaultNodeTTL)
	_, err := c.Admin.Etcd.Delete(c.ctx, fmt.Sprintf("/redoubt/%s/shards/%04d/", Cluster, shard), clientv3.WithPrefix())
	c.ok(err)
	_, err = c.recovery().Recover(c.ctx, clusterlog.Selection{Shard: shard, Only: true}, recovery.Options{})
	c.ok(err)
}

func TestRecoveredShardThatHasForgottenAMove(t *testing.T) {
	for lost, name := range []string{"source", "target"} {
		t.Run(name, func(t *testing.T) {
			withMoves(t, ShardedOptions{Shards: 2, Nodes: 1}, func(c *moveTest) {
				c.run(0, 0, "SET {b}k sealed\nSET {c}k stays")
				time.Sleep(3 * time.Second)
				n, other := c.Shards[lost].Nodes[0], c.Shards[1-lost].Nodes[0]
				caughtUp, id := c.when(1, migration.CaughtUp), c.request(0, 1, 0)
				c.wait(caughtUp)
				restore := c.Fabric.Add(fabric.Rule{From: n.ID, To: mems3.Host, Effect: fabric.Refuse})
				c.awaitMove(id, "has moved the slot", func(m *etcdfence.Move) bool { return m.Phase == etcdfence.MoveMoved })
				c.run(1, 0, "SET {b}k new")
				c.loseHead(lost)
				restore()

				other.Kill()
				n.Start()
				own := []string{"{c}k", "{a}k"}[lost]
				c.primary(lost)
				if _, err := n.Do(c.ctx, "GET", own); err == nil || !strings.Contains(err.Error(), "timeout") {
					c.t.Errorf("before it has heard from the other shard, the recovered one answers: %v", err)
				}
				other.Start()
				c.finish(id, etcdfence.MoveDone)
				c.want(1, "GET {b}k", []string{"new", "sealed"}[lost])
				c.want(0, "GET {b}k", "error MOVED")
				c.want(0, "KEYS *", "[{c}k]")
			})
		})
	}
}
