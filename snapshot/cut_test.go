package snapshot

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/test/testenv"
	"github.com/redoubtdb/redoubt/wal"
)

// stepTime is the time of a step of a moveWorld.
func stepTime(step int) time.Time { return time.Date(2026, 1, 1, 0, 0, step, 0, time.UTC) }

// moveWorld is a cluster in which shard 0 has moved the slot of foo to the new shard 1. bar stays.
type moveWorld struct {
	*world
	shards []*world
}

// newMoveWorld writes the two logs, one entry per step. The clock of shard 1 is ahead by skew steps.
func newMoveWorld(t *testing.T, skew int) *moveWorld {
	w := &moveWorld{world: newWorld(t)}
	w.shards = []*world{w.world, w.beside(1)}
	const all, moved = `{"slots":"0-16383","shard":0,"generation":1}`, `{"slots":"12182","shard":1,"generation":2}`
	state := func(shard, version, attempt int, phase string, claims ...string) string {
		move := fmt.Sprintf(`{"id":"m","attempt":{"version":%d},"slots":"12182","source":0,"target":1,"generation":2,"phase":%q}`, attempt, phase)
		if phase == "" {
			move = ""
		}
		return fmt.Sprintf(`STATE.SLOTS {"shard":%d,"version":%d,"claims":[%s],"moves":[%s]}`, shard, version, strings.Join(claims, ","), move)
	}
	for step, e := range []struct {
		shard   int
		effects []string
	}{
		{0, []string{"SET foo first", "SET bar stays"}},
		{0, []string{state(0, 1, 1, "fenced", all)}},
		{1, []string{state(1, 1, 1, "ready"), "SET foo first"}},
		{0, []string{state(0, 2, 1, "aborted", all)}},
		{0, []string{"SET foo handed-over"}},
		{1, []string{state(1, 2, 1, "dropped"), "DEL foo"}},
		{0, []string{state(0, 3, 3, "fenced", all)}},
		{1, []string{state(1, 3, 3, "ready"), "SET foo handed-over"}},
		{0, []string{state(0, 4, 3, "released", all, moved)}},
		{1, []string{state(1, 4, 3, "acquired", moved)}},
		{1, []string{"SET foo last"}},
		{0, []string{"DEL foo", state(0, 5, 3, "", all, moved)}},
	} {
		var u wal.Unit
		for _, effect := range e.effects {
			u.Add(0, bytes.Fields([]byte(effect))...)
		}
		s, pos := w.shards[e.shard], wal.Position{}
		if n := s.log.tail(); n > 0 {
			pos = s.log.entry(n).Position()
		}
		s.log.entries = append(s.log.entries, pos.Next(wal.KindEffects, s.log.epoch, stepTime(step+e.shard*skew).UnixMilli(), u.AppendTo(nil)))
	}
	return w
}

// cluster is the cluster as etcd has it when the two logs end at some entries.
func (w *moveWorld) cluster(tail0, tail1 uint64) Cluster {
	topology := &etcdfence.Topology{Shards: []etcdfence.ShardEntry{{State: etcdfence.Active, Initial: slot.All()}, {Number: 1, State: etcdfence.Active}}}
	return Cluster{
		Cut: func(context.Context) (*etcdfence.Cut, error) {
			return &etcdfence.Cut{Topology: topology, Tails: map[int]uint64{0: tail0, 1: tail1}}, nil
		},
		Head: func(shard int) Head { return w.shards[shard].log },
	}
}

func (w *moveWorld) cut(name string, tail0, tail1 uint64) *Manifest {
	w.t.Helper()
	m, err := w.repo.CreateCut(w.ctx, w.cluster(tail0, tail1), CreateOptions{Name: name})
	if err != nil {
		w.t.Fatal(err)
	}
	return m
}

// saveShard makes a shard's own snapshot.
func (w *moveWorld) saveShard(shard int, upTo uint64) {
	w.t.Helper()
	o := CreateOptions{Name: fmt.Sprint("own", shard), UpTo: upTo, Shards: []Source{{Shard: shard, Head: w.shards[shard].log}}}
	if _, err := w.repo.Create(w.ctx, o); err != nil {
		w.t.Fatal(err)
	}
}

// contents lists the strings in the files of a snapshot, as shard:key=value.
func (w *world) contents(m *Manifest) string {
	w.t.Helper()
	var all []string
	for i := range m.Shards {
		st, err := w.repo.restore(w.ctx, candidate{m, &m.Shards[i]}, keyspace.Config{}, nil)
		if err != nil {
			w.t.Fatal(err)
		}
		if st.ks.Ownership() != nil {
			w.t.Errorf("the file of shard %d has ownership", m.Shards[i].Shard)
		}
		st.ks.DB(0).Stored().Each(func(key []byte, ref keyspace.Ref) bool {
			all = append(all, fmt.Sprintf("%d:%s=%s", m.Shards[i].Shard, key, ref.Str()))
			return true
		})
		st.close()
	}
	slices.Sort(all)
	return strings.Join(all, " ")
}

func TestCutByTimeIsExtendedUntilEverySlotHasOneOwner(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name       string
		skew, step int // the cut is just before the step, by the clock of shard 0
		foo        string
	}{
		{"before the target was added", 0, 1, "0:foo=first"},
		{"ready but not released", 0, 8, "0:foo=handed-over"},
		{"released but not acquired", 0, 9, "1:foo=handed-over"},
		{"after the move", 0, 12, "1:foo=last"},
		{"acquired before the release", -7, 4, "1:foo=last"},
		{"released before the target's log", 20, 9, "1:foo=handed-over"},
		{"released while an aborted attempt is ready", 6, 9, "1:foo=handed-over"},
		{"forgotten by the source before ready", 20, 12, "1:foo=handed-over"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			w := newMoveWorld(t, c.skew)
			w.saveShard(0, 2)
			m, err := w.repo.CreateCut(w.ctx, w.cluster(7, 5), CreateOptions{Name: "s", At: stepTime(c.step)})
			if err != nil {
				t.Fatal(err)
			}
			if got, want := w.contents(m), "0:bar=stays "+c.foo; got != want || !m.AsOf().Equal(stepTime(c.step)) {
				t.Errorf("got %q as of %v, want %q", got, m.AsOf(), want)
			}
			if _, err := w.repo.Verify(w.ctx, "s", VerifyOptions{Replay: true, Heads: map[int]Head{0: w.log, 1: w.shards[1].log}}); err != nil {
				t.Error(err)
			}
		})
	}
}

func TestCutIsRefusedWithoutExactlyOneOwner(t *testing.T) {
	t.Parallel()
	w := newMoveWorld(t, 0)
	for _, c := range []struct {
		tail0, tail1 uint64
		at           time.Time
		is           error
		text         string
	}{
		{5, 4, time.Time{}, ErrInconsistent, "slot 12182 has two owners"},
		{6, 2, time.Time{}, ErrInconsistent, "slot 12182 has no owner"},
		{7, 5, stepTime(-1), ErrOutOfReach, "does not go back"},
		{7, 5, time.Now().Add(time.Hour), ErrOutOfReach, "in the future"},
	} {
		_, err := w.repo.CreateCut(w.ctx, w.cluster(c.tail0, c.tail1), CreateOptions{At: c.at})
		if !errors.Is(err, c.is) || !strings.Contains(err.Error(), c.text) || len(w.keys(prefix)) > 0 {
			t.Errorf("got %v and %v, want %q", err, w.keys(prefix), c.text)
		}
	}
}

func TestCutIsNoBaseAndNoFloor(t *testing.T) {
	t.Parallel()
	w := newMoveWorld(t, 0)
	clock := time.Now()
	w.repo.now = func() time.Time { clock = clock.Add(time.Second); return clock }
	w.saveShard(0, 2)
	w.seal(2)
	w.seal(6)
	w.shards[1].seal(3)
	for _, name := range []string{"a", "b", "c"} {
		w.cut(name, 6, 3) // released and ready: both shards have hidden keys
	}
	heads := map[int]Head{0: w.log, 1: w.shards[1].log}
	for _, c := range []struct {
		o    GCOptions
		left string
	}{
		{GCOptions{Keep: 1, Heads: map[int]Head{0: w.log}}, "a b c own0"},
		{GCOptions{Keep: 1, Heads: map[int]Head{0: w.log}, Automated: true}, "a b c own0"},
		{GCOptions{Keep: 2, Heads: heads}, "b c own0"},
		{GCOptions{Keep: 1, Heads: heads}, "c own0"},
	} {
		if left := strings.Join(w.cleanUp(c.o), " "); left != c.left {
			t.Errorf("%+v leaves %q, want %q", c.o, left, c.left)
		}
	}
	for shard, head := range heads {
		l, err := w.repo.Load(w.ctx, shard, LoadOptions{Head: head})
		if err != nil {
			t.Fatal(err)
		}
		if ks := l.Keyspace; ks.Ownership() == nil || ks.DB(0).Stored().Len() != ks.Len()+1 {
			t.Errorf("shard %d is loaded without its hidden key, from %+v", shard, l.Snapshot)
		}
	}
}

// The files in testdata/cut were stored by the first version that made cuts, and must not change.
func TestStoredCutStaysReadable(t *testing.T) {
	t.Parallel()
	w, files := newWorld(t), map[string][]byte{}
	for _, name := range []string{"0000.rdb", "0001.rdb", "manifest.json"} {
		b, err := os.ReadFile(filepath.Join("testdata", "cut", name))
		if err != nil {
			t.Fatal(err)
		}
		files[name] = b
		w.put(prefix+"golden/"+name, b)
	}
	m, err := w.repo.Show(w.ctx, "golden")
	if err != nil {
		t.Fatal(err)
	}
	if got := w.contents(m); !m.Cut || got != "0:bar=stays 1:foo=handed-over" {
		t.Errorf("got %q from %+v", got, m)
	}

	// Versions from before cuts decode a manifest as a plain struct, and must find no file in it.
	var old plainManifest
	stored, err := m.encode()
	if err = errors.Join(err, json.Unmarshal(stored, &old)); err != nil || old.Format != 1 || len(old.Shards) > 0 {
		t.Errorf("an earlier version reads %+v: %v", old, err)
	}
	for _, slots := range []string{`"12181-12182"`, `""`, `"x"`} {
		if _, err := parseManifest("golden", bytes.Replace(stored, []byte(`"12182"`), []byte(slots), 1)); !errors.Is(err, ErrDamaged) {
			t.Errorf("slots %s: %v", slots, err)
		}
	}

	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "dump.rdb"), files["0001.rdb"], 0o600); err != nil {
		t.Fatal(err)
	}
	stock := redis.NewClient(&redis.Options{Addr: testenv.RedisDebian.Start(t, "--dir", dir).Addr})
	defer stock.Close()
	if got, err := stock.Get(w.ctx, "foo").Result(); got != "handed-over" {
		t.Errorf("redis-server has %q: %v", got, err)
	}
}
