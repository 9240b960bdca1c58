package sim

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/node"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/keyring"
	"github.com/redoubtdb/redoubt/snapshot/logread"
	"github.com/redoubtdb/redoubt/test/keytest"
	"github.com/redoubtdb/redoubt/test/sim/fabric"
	"github.com/redoubtdb/redoubt/test/sim/memetcd"
	"github.com/redoubtdb/redoubt/wal"
)

// These tests combine moves with other features.

// sharded gives access to the helpers of the tests without moves.
func (c *moveTest) sharded() shardedTest { return shardedTest{c.Sharded, c.t} }

// join adds a shard to the topology, once its nodes have registered their settings.
func (c *moveTest) join(shard int) error {
	time.Sleep(2 * time.Second)
	return c.sharded().setState(shard, etcdfence.Joining)
}

func TestMoveKeepsDataEncrypted(t *testing.T) {
	key := keytest.File(t)
	encrypt := func(cfg *node.Config) { cfg.EncryptionKeys, cfg.EncryptSnapshots = []string{key}, true }
	withMoves(t, ShardedOptions{Nodes: 1, Configure: encrypt}, func(c *moveTest) {
		for i, refused := range []struct {
			reason string
			change func(*node.Config)
		}{
			{"has an encryption key", func(cfg *node.Config) { cfg.EncryptionKeys, cfg.EncryptSnapshots = nil, false }},
			{"encrypts its snapshots", func(cfg *node.Config) { cfg.EncryptSnapshots = false }},
		} {
			s := c.NewShard(2+i, refused.change)
			s.StartAll()
			c.ok(s.AwaitHealthy(c.ctx))
			c.sharded().wantRefusal(c.join(2+i), refused.reason)
			s.Nodes[0].Stop()
		}

		c.run(0, 0, "SET {b}old from-snapshot")
		keys := keyring.New(keytest.Open(t, key), c.Admin.Store, Cluster)
		repo := snapshot.Open(c.Admin.Store, Cluster, snapshot.Options{Keys: keys, Encrypt: true})
		_, err := repo.Create(c.ctx, snapshot.CreateOptions{Name: "before", Shards: []snapshot.Source{{Head: c.Shards[0].Fence}}})
		c.ok(err)
		c.run(0, 0, "SET {b}logged from-log")
		c.fill(0, 50)
		target, err := c.StartShard(c.ctx, 1)
		c.ok(errors.Join(err, c.join(1)))
		id := c.request(0, 1, 20_000)
		c.awaitLoaded(id)
		c.run(0, 0, "SET {b}during followed")
		c.finish(id, etcdfence.MoveDone)

		target.Nodes[0].Kill()
		target.StartAll()
		c.ok(target.AwaitHealthy(c.ctx))
		c.want(1, "MGET {b}old {b}logged {b}during", "[from-snapshot from-log followed]")
		encrypted, log := 0, logread.Log{Segments: s3segments.NewShard(c.Admin.Store, 1), Head: target.Fence}
		_, err = log.Read(c.ctx, wal.Position{}, 1<<62, func(e *wal.Entry, _ logread.Place) error {
			if e.Encrypted {
				encrypted++
			} else if e.Kind == wal.KindEffects {
				return fmt.Errorf("entry %d of the target is in plain text", e.Seq)
			}
			return nil
		})
		if c.ok(err); encrypted == 0 {
			c.t.Error("the target's log has no encrypted entry")
		}
	})
}

func TestNewShardHasTheManagedUsersBeforeItServes(t *testing.T) {
	password := fmt.Sprintf("#%x", sha256.Sum256([]byte("secret")))
	managed := false
	withSharded(t, ShardedOptions{Shards: 2, Nodes: 1, Configure: func(cfg *node.Config) { cfg.ManagedUsers = managed }}, func(c shardedTest) {
		put := func(rules string) {
			_, err := c.Admin.Etcd.Put(c.t.Context(), "/redoubt/"+Cluster+"/users/app", fmt.Sprintf(`{"rules":"on %s %s"}`, password, rules))
			c.ok(err)
		}
		put("~b* +@all")
		managed = true // StartSharded logs in as the default user
		for _, n := range c.nodes() {
			n.Stop()
			n.Start()
		}
		s := c.NewShard(2, nil)
		n := s.Nodes[0]
		heal := c.Fabric.Add(fabric.Rule{From: n.ID, To: memetcd.Host, Effect: fabric.Hold})
		n.Start()
		early := c.dial(n)
		for _, command := range []string{"GET b", "CLUSTER SLOTS"} {
			c.want(early, command, "-LOADING")
		}
		time.AfterFunc(time.Second, heal)
		c.want(early, "AUTH app wrong", "-WRONGPASS") // a login waits for the users
		time.Sleep(5 * time.Second)
		c.ok(c.setState(2, etcdfence.Joining))

		put("~a* +@all")
		time.Sleep(time.Second)
		for _, n := range c.nodes() {
			conn := c.dial(n)
			c.want(conn, "GET a", "NOAUTH")
			c.want(conn, "AUTH app secret", "OK")
			c.want(conn, "GET b", "NOPERM")
			if n == c.Shards[1].Nodes[0] {
				c.want(conn, "SET a 1", "OK")
			} else {
				c.want(conn, "SET a 1", "MOVED 15495 "+c.Shards[1].Nodes[0].Addr)
			}
		}
	})
}

// errorCounter counts the nodes' log lines of level ERROR.
type errorCounter struct {
	slog.Handler
	count *atomic.Int64
}

func (h errorCounter) Handle(ctx context.Context, r slog.Record) error {
	if r.Level >= slog.LevelError {
		h.count.Add(1)
	}
	return h.Handler.Handle(ctx, r)
}

func (h errorCounter) WithAttrs(attrs []slog.Attr) slog.Handler {
	return errorCounter{h.Handler.WithAttrs(attrs), h.count}
}

func TestPlannedFailoversDuringAMoveFailNoWriteAndLogNoError(t *testing.T) {
	var logged atomic.Int64
	count := func(cfg *node.Config) { cfg.Logger = slog.New(errorCounter{cfg.Logger.Handler(), &logged}) }
	withMoves(t, ShardedOptions{Shards: 2, Configure: count}, func(c *moveTest) {
		c.fill(0, 200)
		a, id := c.startAppending("b", 20*time.Millisecond), c.request(0, 1, 20_000)
		c.awaitLoaded(id)
		heal := c.Fabric.Add(fabric.Rule{To: memetcd.Host, Delay: 150 * time.Millisecond}) // so that writes are in flight
		c.sharded().failOver(0)
		c.sharded().failOver(1)
		heal()
		c.finish(id, etcdfence.MoveDone)
		if a.check(1); len(a.failed) > 0 || logged.Load() > 0 {
			c.t.Errorf("%d errors were logged, and these writes have failed: %v", logged.Load(), a.failed)
		}
	})
}

func TestMoveContinuesThroughReloadsExpiryAndAPause(t *testing.T) {
	withMoves(t, ShardedOptions{Shards: 2, Nodes: 1}, func(c *moveTest) {
		c.fill(0, 600)
		c.run(0, 0, `SET {b}string v PX 1500
			RPUSH {b}list a
			PEXPIRE {b}list 1500
			HSET {b}hash gone 1 kept 2
			HPEXPIRE {b}hash 1500 FIELDS 1 gone
			HSET {b}lapsed gone 1
			HPEXPIRE {b}lapsed 1500 FIELDS 1 gone
			SET {b}prolonged v PX 1500
			CLIENT PAUSE 3000 WRITE`)
		time.Sleep(2 * time.Second) // the keys are due, and the pause keeps them
		id := c.request(0, 1, 100_000)
		c.awaitMove(id, "has copied keys", func(m *etcdfence.Move) bool { return m.Progress.Keys > 0 })
		c.run(0, 0, "SET {b}prolonged w PX 500\nPERSIST {b}prolonged\nDEBUG RELOAD")
		c.run(1, 0, "DEBUG RELOAD")
		c.want(1, "DBSIZE", "0")
		c.awaitMove(id, "has moved the slot", func(m *etcdfence.Move) bool { return m.Phase == etcdfence.MoveMoved })
		c.run(0, 0, "DEBUG RELOAD")
		c.want(0, "GET {b}prolonged", "error MOVED")
		if m := c.finish(id, etcdfence.MoveDone); m.Attempts != 1 {
			c.t.Errorf("%d attempts", m.Attempts)
		}
		c.want(1, "EXISTS {b}string {b}list {b}lapsed", "0")
		c.want(1, "HGETALL {b}hash", "[kept 2]")
		c.want(1, "GET {b}prolonged", "w")
		c.want(1, "DBSIZE", "602")
		c.want(0, fmt.Sprint("CLUSTER COUNTKEYSINSLOT ", movingSlot), "0")
	})
}
