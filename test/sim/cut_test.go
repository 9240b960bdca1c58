package sim

import (
	"bytes"
	"context"
	"fmt"
	"math"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/data/rdb"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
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

// writeChain writes the keys {tag}0, {tag}1 and so on, each once the one before is acknowledged. The tags take turns.
type writeChain struct {
	stop  func()
	acked []time.Time // to be read after stop
}

func (c *moveTest) startChain(pause time.Duration) *writeChain {
	chain, client, done := &writeChain{}, c.Client(), make(chan struct{})
	var wg sync.WaitGroup
	wg.Go(func() {
		for n := 0; ; n++ {
			select {
			case <-done:
				return
			case <-time.After(pause):
			}
			if err := client.Set(c.ctx, fmt.Sprintf("{%s}%d", keyOfShard[n%3], n), n, 0).Err(); err != nil {
				c.t.Errorf("write %d: %v", n, err)
				return
			}
			chain.acked = append(chain.acked, time.Now())
		}
	})
	chain.stop = sync.OnceFunc(func() { close(done); wg.Wait() })
	c.t.Cleanup(chain.stop)
	return chain
}

func (c *moveTest) logs() snapshot.Cluster {
	return snapshot.Cluster{Cut: c.Etcd.Cut, Head: func(shard int) snapshot.Head { return c.Shards[shard].Fence }}
}

// checkCut makes a snapshot of all shards, of a cut that was read at a time or else by that time. Its files must have
// the writes of the chain from before that time, once each and without a gap. It returns the files' shards and slots.
func (c *moveTest) checkCut(chain *writeChain, cut *etcdfence.Cut, at time.Time) (files string) {
	c.t.Helper()
	cluster := c.logs()
	o := snapshot.CreateOptions{At: at, TempDir: c.t.TempDir()}
	if cut != nil {
		o.At, cluster.Cut = time.Time{}, func(context.Context) (*etcdfence.Cut, error) { return cut, nil }
	}
	m, err := c.repo().CreateCut(c.ctx, cluster, o)
	c.ok(err)
	found := map[int]bool{}
	for _, part := range m.Shards {
		files += fmt.Sprintf("%d:%s ", part.Shard, part.Slots)
		slots, err := slot.ParseSet(part.Slots)
		c.ok(err)
		file, err := c.Admin.Store.Get(c.ctx, part.RDB.Key)
		c.ok(err)
		ks := keyspace.New(keyspace.Config{})
		_, err = rdb.Load(bytes.NewReader(file), ks, rdb.LoadOptions{Size: part.RDB.Size})
		c.ok(err)
		ks.DB(0).Stored().Each(func(key []byte, _ keyspace.Ref) bool {
			n, _ := strconv.Atoi(string(key[3:]))
			if found[n] || !slots.Has(slot.Of(key)) {
				c.t.Errorf("%s does not belong in the file of shard %d", key, part.Shard)
			}
			found[n] = true
			return true
		})
		ks.Close()
	}
	for n, acked := range chain.acked {
		if !found[n] && (n < len(found) || acked.Before(at)) {
			c.t.Fatalf("write %d is missing among the %d of %s", n, len(found), files)
		}
		if found[n+1] && cut == nil && acked.After(at.Add(time.Millisecond)) {
			c.t.Fatalf("write %d was sent after the time of the snapshot", n+1)
		}
	}
	c.ok(c.repo().Remove(c.ctx, m.Name))
	return files
}

// phases returns the phase of a shard's move after each entry of its log.
func (c *moveTest) phases(shard int) map[uint64]migration.Phase {
	phases, now := map[uint64]migration.Phase{}, migration.Phase("")
	log := logread.Log{Segments: s3segments.NewShard(c.Admin.Store, shard), Head: c.Shards[shard].Fence}
	_, err := log.Read(c.ctx, wal.Position{}, math.MaxUint64, func(e *wal.Entry, _ logread.Place) error {
		defer func() { phases[e.Seq] = now }()
		if e.Kind != wal.KindEffects {
			return nil
		}
		return wal.EachUnit(e.Payload, func(effects []wal.Effect) error {
			for _, effect := range effects {
				if st := command.LoggedOwnership(effect.Args); st != nil && len(st.Moves()) > 0 {
					now = st.Moves()[0].Phase
				}
			}
			return nil
		})
	})
	c.ok(err)
	return phases
}

func TestSnapshotOfAllShardsHasNoGapInAnyPhaseOfAMove(t *testing.T) {
	withMoves(t, ShardedOptions{Shards: 2, Nodes: 1}, func(c *moveTest) {
		for _, s := range c.Shards { // so that every phase lasts for some of the cuts
			c.Fabric.Add(fabric.Rule{From: s.Nodes[0].ID, To: memetcd.Host, Delay: 10 * time.Millisecond})
		}
		chain := c.startChain(5 * time.Millisecond)
		time.Sleep(300 * time.Millisecond)
		type timedCut struct {
			*etcdfence.Cut
			at time.Time
		}
		var cuts []timedCut
		var wg sync.WaitGroup
		reading, stop := context.WithCancel(c.ctx)
		defer stop()
		wg.Go(func() {
			for ; reading.Err() == nil; time.Sleep(2 * time.Millisecond) {
				at := time.Now()
				if cut, err := c.Etcd.Cut(reading); err == nil {
					cuts = append(cuts, timedCut{cut, at})
				}
			}
		})
		c.finish(c.request(0, 1, 0), etcdfence.MoveDone)
		stop()
		wg.Wait()
		chain.stop()

		source, target, checked := c.phases(0), c.phases(1), map[string]bool{}
		for _, cut := range cuts {
			pair := fmt.Sprint(source[cut.Tails[0]], "/", target[cut.Tails[1]])
			if checked[pair] {
				continue
			}
			checked[pair] = true
			c.t.Log(pair, c.checkCut(chain, cut.Cut, cut.at), c.checkCut(chain, nil, cut.at))
			if pair == "released/ready" { // later cuts start from snapshots that have hidden keys
				for shard, tail := range cut.Tails {
					o := snapshot.CreateOptions{Name: fmt.Sprint("own", shard), UpTo: tail, Shards: []snapshot.Source{{Shard: shard, Head: c.Shards[shard].Fence}}}
					_, err := c.repo().Create(c.ctx, o)
					c.ok(err)
				}
			}
		}
		for _, pair := range []string{"copying/caught-up", "fenced/caught-up", "fenced/ready", "released/ready", "released/acquired", "deleted/settled"} {
			if !checked[pair] {
				c.t.Errorf("no cut was in the phases %s, only in %v", pair, checked)
			}
		}
	})
}

func TestSnapshotByTimeHasTheShardsOfThatTime(t *testing.T) {
	withMoves(t, ShardedOptions{Nodes: 1}, func(c *moveTest) {
		change := func(edit func(*etcdfence.Topology)) {
			c.ok(await(c.ctx, "the topology is changed", func(ctx context.Context) error {
				_, err := c.Etcd.UpdateTopology(ctx, func(t *etcdfence.Topology) error { edit(t); return nil })
				return err
			}))
		}
		chain := c.startChain(100 * time.Millisecond)
		time.Sleep(time.Second)
		before := time.Now()
		time.Sleep(time.Second)
		_, err := c.StartShard(c.ctx, 1)
		c.ok(err)
		change(func(t *etcdfence.Topology) {
			t.Shards = append(t.Shards[:1], etcdfence.ShardEntry{Number: 1, State: etcdfence.Active})
		})
		c.ok(c.Etcd.RequestMove(c.ctx, etcdfence.MoveRequest{ID: "all", Slots: slot.All(), Source: 0, Target: 1}))
		c.finish("all", etcdfence.MoveDone)
		chain.stop()
		change(func(t *etcdfence.Topology) { t.Shard(0).State = etcdfence.Removed })
		c.Shards[0].Nodes[0].Stop()
		time.Sleep(time.Second)

		cut, err := c.Etcd.Cut(c.ctx)
		c.ok(err)
		got := c.checkCut(chain, nil, before) + c.checkCut(chain, nil, time.Now()) + c.checkCut(chain, cut, time.Now())
		if want := "0:0-16383 1:0-16383 1:0-16383 "; got != want {
			c.t.Errorf("the snapshots have the files %q, want %q", got, want)
		}
	})
}

func TestEncryptedSnapshotOfAllShardsLeavesRestartsAndMovesAlone(t *testing.T) {
	key := keytest.File(t)
	withMoves(t, ShardedOptions{Shards: 2, Nodes: 1, Configure: func(cfg *node.Config) { cfg.EncryptionKeys = []string{key} }}, func(c *moveTest) {
		repo := snapshot.Open(c.Admin.Store, Cluster, snapshot.Options{Keys: keyring.New(keytest.Open(c.t, key), c.Admin.Store, Cluster), Encrypt: true})
		c.run(0, 0, "SET {b}1 v\nSET {c}1 v")
		c.run(0, 3, "SET {b}3 v")
		c.finish(c.request(0, 1, 0), etcdfence.MoveDone)
		_, err := repo.Create(c.ctx, snapshot.CreateOptions{Name: "own", Shards: []snapshot.Source{{Shard: 1, Head: c.Shards[1].Fence}}})
		c.ok(err)
		c.run(1, 0, "SET {b}2 v")
		m, err := repo.CreateCut(c.ctx, c.logs(), snapshot.CreateOptions{Name: "all"})
		c.ok(err)
		if m.Shards[0].Keys != 1 || m.Shards[1].Keys != 3 || m.Shards[1].Encrypted == nil {
			c.t.Errorf("%+v", m.Shards)
		}
		_, err = repo.Verify(c.ctx, "all", snapshot.VerifyOptions{Replay: true, Heads: map[int]snapshot.Head{0: c.Shards[0].Fence, 1: c.Shards[1].Fence}})
		c.ok(err)

		for _, s := range c.Shards {
			s.Nodes[0].Stop()
			s.Nodes[0].Start()
		}
		c.ok(c.AwaitHealthy(c.ctx))
		c.want(0, "GET {b}1", "error MOVED")
		c.finish(c.request(1, 0, 0), etcdfence.MoveDone)
		c.want(0, "DBSIZE", "3")
	})
}
