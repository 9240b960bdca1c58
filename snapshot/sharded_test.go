package snapshot

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/test/testenv"
	"github.com/redoubtdb/redoubt/wal/level"
)

// moving is the state of shard 0, which owns the lower half of the slots, with one move in a phase.
func moving(t *testing.T, slots string, source, target int, phase migration.Phase, from uint64) *migration.State {
	t.Helper()
	s, err := migration.Parse(fmt.Appendf(nil, `{"shard": 0, "version": 2, "claims": [{"slots": "0-8191", "shard": 0, "generation": 1}],
		"moves": [{"id": "m", "slots": %q, "source": %d, "target": %d, "generation": 2, "from": %d, "phase": %q}]}`, slots, source, target, from, phase))
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// saveMemory makes a snapshot of the live data, and also stores its file as dump.rdb in a new directory.
func (w *world) saveMemory(name string) (m *Manifest, dir string) {
	w.t.Helper()
	m, err := w.repo.CreateFromNode(w.ctx, w.memory(name))
	if err != nil {
		w.t.Fatal(err)
	}
	dir = w.t.TempDir()
	file, err := w.store.GetRange(w.ctx, m.Shards[0].RDB.Key, 0, m.Shards[0].RDB.Size)
	if err = errors.Join(err, os.WriteFile(filepath.Join(dir, "dump.rdb"), file, 0o600)); err != nil {
		w.t.Fatal(err)
	}
	return m, dir
}

func TestSnapshotHasOwnershipAndHiddenKeys(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.write("0 SET bar own", "0 SET foo incoming PXAT 4102444800000") // slots 5061 and 12182
	w.live.SetOwnership(moving(t, "12182", 1, 0, migration.Following, 0))
	m, dir := w.saveMemory("first")
	w.write("0 SET {foo}2 incoming")
	for _, m := range []*Manifest{m, w.create("second")} { // from memory, and from a snapshot and the log
		if s := m.Shards[0]; !s.Sharded || s.Slots != "0-8191" || s.Keys != int(s.Position.Seq)+1 || s.Expires != 1 || m.Engine != level.Engine(level.Slots) {
			t.Errorf("engine %d, %+v", m.Engine, s)
		}
	}
	if _, err := w.repo.Verify(w.ctx, "second", VerifyOptions{Replay: true, Heads: map[int]Head{0: w.log}}); err != nil {
		t.Error(err)
	}
	if ks := w.mustLoad().Keyspace; ks.Len() != 1 || string(ks.Ownership().Encode()) != string(w.live.Ownership().Encode()) {
		t.Errorf("%d keys are visible with %s", ks.Len(), ks.Ownership().Encode())
	}

	stock := redis.NewClient(&redis.Options{Addr: testenv.RedisDebian.Start(t, "--dir", dir).Addr})
	defer stock.Close()
	if n, err := stock.Exists(w.ctx, "foo", "bar").Result(); n != 2 {
		t.Errorf("redis-server has %d keys of the file: %v", n, err)
	}

	for what, o := range map[string]ImportOptions{
		"file": {Files: []string{dir}}, "snapshot": {From: &Origin{Repo: w.repo, Snapshot: "first"}}, "log": {From: &Origin{Repo: w.repo, Head: w.log}},
	} {
		if _, err := newWorld(t).repo.Import(w.ctx, o); !errors.Is(err, etcdfence.ErrSharded) {
			t.Errorf("import of one shard's %s: %v", what, err)
		}
	}
}

func TestShardWithAllSlotsImportsAsAStandaloneCluster(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.write("0 SET foo 1")
	w.live.SetOwnership(migration.Initial(0, slot.All()))
	_, dir := w.saveMemory("whole")
	in, err := newWorld(t).repo.Import(w.ctx, ImportOptions{Slots: "0-16383", Files: []string{dir}})
	if err != nil {
		t.Fatal(err)
	}
	if s := in.Manifest.Shards[0]; s.Sharded || s.Keys != 1 || in.Level() != level.First {
		t.Errorf("level %d, %+v", in.Level(), s)
	}
}

// beside returns another shard under the same prefix.
func (w *world) beside(number int) *world {
	other := newWorld(w.t)
	other.store, other.repo, other.shard = w.store, w.repo, s3segments.NewShard(w.store, number)
	return other
}

// snapshotMore writes and seals ten entries, and makes an automatic snapshot a minute after the one before.
func (w *world) snapshotMore(clock *time.Time) string {
	w.t.Helper()
	*clock = clock.Add(time.Minute)
	w.writeRandom(testRand(w.log.tail()), 10)
	w.seal(w.log.tail())
	n := w.shard.Number()
	m, err := w.repo.Create(w.ctx, CreateOptions{Name: AutomaticName(n, *clock), Source: Automated, Shards: []Source{{Shard: n, Slots: "0-16383", Head: w.log}}})
	if err != nil {
		w.t.Fatal(err)
	}
	return m.Name
}

// cleanUp runs a clean-up and returns the snapshots that are left, in the order of their names.
func (w *world) cleanUp(o GCOptions) (left []string) {
	w.t.Helper()
	plan, err := w.repo.PlanGC(w.ctx, o)
	if err == nil {
		_, err = w.repo.RunGC(w.ctx, plan, nil)
	}
	all, listErr := w.repo.List(w.ctx)
	if err = errors.Join(err, listErr); err != nil {
		w.t.Fatal(err)
	}
	for _, s := range all {
		left = append(left, s.Name)
	}
	slices.Sort(left)
	return left
}

// The two shards are independent, as `node --shard 1` beside shard 0 has always made them: both claim all slots.
func TestCleanUpCountsSnapshotsByShard(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		shards    []int
		automated bool
		retention time.Duration
		left      []int // shard 0 has the snapshots 0 to 2, and shard 1 the later ones 3 to 5
	}{
		"all shards":        {shards: []int{0, 1}, left: []int{2, 5}},
		"one shard":         {shards: []int{1}, left: []int{0, 1, 2, 5}},
		"by a node":         {shards: []int{0}, automated: true, left: []int{2, 3, 4, 5}},
		"with a retention":  {shards: []int{0, 1}, retention: time.Hour, left: []int{0, 2, 3, 5}},
		"without their log": {left: []int{2, 5}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w, clock := newWorld(t), time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
			w.repo.now = func() time.Time { return clock }
			shards := []*world{w, w.beside(1)}
			var names, want []string
			for n, s := range shards {
				if left, err := w.repo.DataLeft(w.ctx, n); left != "" || err != nil {
					t.Fatalf("the new shard %d has %s: %v", n, left, err)
				}
				for range 3 {
					names = append(names, s.snapshotMore(&clock))
				}
			}
			o := GCOptions{Keep: 1, Automated: c.automated, Retention: Retention{For: c.retention}, Heads: map[int]Head{}}
			for _, n := range c.shards {
				o.Heads[n] = shards[n].log
			}
			for _, i := range c.left {
				want = append(want, names[i])
			}
			if left := w.cleanUp(o); !slices.Equal(left, want) {
				t.Errorf("%v are left, want %v", left, want)
			}
			for n, s := range shards {
				l, err := w.repo.Load(w.ctx, n, LoadOptions{Head: s.log})
				if err != nil {
					t.Fatal(err)
				}
				s.compare(l.Keyspace, l.Position)
				if l.Keyspace.Ownership() != nil || l.Snapshot.Shards[0].Sharded || l.Snapshot.RefusePartial() != nil {
					t.Errorf("shard %d is taken for part of a sharded cluster", n)
				}
			}
		})
	}
}

// publishedLog is a log whose shard has published its ownership.
type publishedLog struct {
	*testLog
	state *migration.State
}

func (l publishedLog) OwnSlots(context.Context) (etcdfence.Slots, error) {
	return etcdfence.Slots{0: l.state}, nil
}

func TestCleanUpKeepsWhatAMoveReads(t *testing.T) {
	t.Parallel()
	w, clock := newWorld(t), time.Now()
	w.repo.now = func() time.Time { return clock }
	var names []string
	for range 4 {
		names = append(names, w.snapshotMore(&clock))
	}
	const from = 25
	cleanUp := func(phase migration.Phase) []string {
		clock = clock.Add(time.Minute)
		return w.cleanUp(GCOptions{Keep: 1, Automated: true, Quick: true, Heads: map[int]Head{0: publishedLog{w.log, moving(t, "7", 0, 1, phase, from)}}})
	}
	if left := cleanUp(migration.Copying); !slices.Equal(left, []string{names[1], names[3]}) {
		t.Errorf("%v are left during the move", left)
	}
	l, err := w.repo.LoadTo(w.ctx, Source{Head: w.log}, from)
	if err != nil {
		t.Fatal(err)
	}
	w.goOn(l)
	if left := cleanUp(migration.Aborted); !slices.Equal(left, names[3:]) || len(w.segments()) > 0 {
		t.Errorf("%v and %d segments are left after the move", left, len(w.segments()))
	}
}
