package snapshot

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/wal"
)

// tells what a shard with two histories is, and what becomes of it.
type partingCase struct {
	name   string
	second func(w *world) // what etcd has gone on with after it was put back
	keep   uint64         // entries of it that are to be set aside, from the common ones on
}

func partingCases() []partingCase {
	write := func(n int) func(w *world) {
		return func(w *world) { w.log.epoch = 50; w.writeRandom(testRand(31), n) }
	}
	return []partingCase{
		{"nothing", func(*world) {}, 0},
		{"a head that ends before the stored log", write(10), 25},
		{"a head that ends behind the stored log", write(40), 55},
		{"segments and a head", func(w *world) { write(20)(w); w.seal(18); w.seal(30) }, 35},
		{"segments past the stored log", func(w *world) { write(40)(w); w.seal(30); w.seal(55) }, 55},
		{"a snapshot", func(w *world) { write(20)(w); w.seal(30); w.publishAnyway("second") }, 35},
	}
}

// publishAnyway makes a snapshot as a version did that saw nothing wrong.
func (w *world) publishAnyway(name string) {
	w.t.Helper()
	hidden := w.keys("shards/0000/segments/00000000000000000011-00000000000000000025")
	bodies := map[string][]byte{}
	for _, key := range append(hidden, w.keys("shards/0000/segments/00000000000000000026-00000000000000000040")...) {
		b, err := w.store.Get(w.ctx, key)
		if err != nil {
			w.t.Fatal(err)
		}
		bodies[key] = b
		w.delete(key)
	}
	w.create(name)
	for key, b := range bodies {
		w.put(key, b)
	}
}

// entriesAside reads what was put aside, by seq.
func (w *world) entriesAside(name string) map[uint64]wal.Position {
	w.t.Helper()
	found := map[uint64]wal.Position{}
	err := w.repo.ReadAside(w.ctx, name, 0, func(e *wal.Entry) error {
		found[e.Seq] = e.Position()
		return nil
	})
	if err != nil {
		w.t.Fatal(err)
	}
	return found
}

// The shard goes on from where object storage reaches, and what etcd had gone on with
// is kept, to the last entry.
func TestRecoverFromAnOlderEtcd(t *testing.T) {
	t.Parallel()
	for _, c := range partingCases() {
		t.Run(c.name, func(t *testing.T) {
			w, old := forkedWorld(t)
			stored, first := maps.Clone(w.digest), w.log.entries
			w.putBack(old)
			c.second(w)
			second := w.log.entries
			p, err := w.repo.Part(w.ctx, 0, w.log)
			if err != nil {
				t.Fatal(err)
			}
			if p.Etcd.Empty() != (c.keep == 0) || len(p.Stored.Segments) != 2 {
				t.Errorf("etcd alone has %+v, object storage alone %+v", p.Etcd, p.Stored)
			}
			rec, err := w.repo.Recover(w.ctx, 0, RecoverOptions{Parting: p})
			if err != nil {
				t.Fatal(err)
			}
			if rec.Position != Position(first[39].Position()) || rec.Digest != stored[40] || rec.EpochBase < 4 || rec.EpochBase < w.log.epoch {
				t.Errorf("recovered %+v", rec)
			}
			head := Head(w.log)
			if !p.Etcd.Head {
				head = nil
			}
			err = w.repo.PutAside(w.ctx, rec, p.State, head)
			aside := rec.Aside
			if err != nil || (aside == nil) != (c.keep == 0) {
				t.Fatalf("%+v, %v", aside, err)
			}
			if aside != nil {
				if aside.First > 16 || aside.Last != c.keep {
					t.Errorf("set aside %+v", aside)
				}
				kept := w.entriesAside(aside.Name)
				for seq := uint64(16); seq <= c.keep; seq++ {
					if kept[seq] != second[seq-1].Position() {
						t.Errorf("entry %d: %v was kept, the second history had %v", seq, kept[seq], second[seq-1].Position())
					}
				}
			}
			if err := w.repo.Discard(w.ctx, rec); err != nil {
				t.Fatal(err)
			}
			w.log.entries = slices.Clip(first)
			w.digest = stored
			w.live, w.apply = nil, nil
			w.goOnFrom(rec)
		})
	}
}

// goOnFrom loads what was recovered, and writes, seals and cleans up as ever.
func (w *world) goOnFrom(rec *Recovered) {
	w.t.Helper()
	w.begin(rec)
	if err := w.repo.CheckHistory(w.ctx, 0, w.log); err != nil {
		w.t.Error(err)
	}
	w.live = w.mustLoad().Keyspace
	w.apply = newReplayer(w.live)
	w.writeRandom(testRand(32), 10)
	w.seal(w.log.tail())
	w.goOn(w.mustLoad())
	w.create("after")
	before := w.keys(asidePrefix)
	p, err := w.repo.PlanGC(w.ctx, w.gcOptions(1))
	if err == nil {
		_, err = w.repo.RunGC(w.ctx, p, nil)
	}
	if err != nil {
		w.t.Error(err)
	}
	if after := w.keys(asidePrefix); !slices.Equal(before, after) {
		w.t.Errorf("a clean-up took what was set aside: had %v, left %v", before, after)
	}
	w.mustLoad()
}

// The shard goes on with etcd's log, and what object storage had beside it is kept.
func TestRecoverKeepingEtcd(t *testing.T) {
	t.Parallel()
	for _, c := range partingCases() {
		t.Run(c.name, func(t *testing.T) {
			w, old := forkedWorld(t)
			first := w.log.entries
			w.putBack(old)
			c.second(w)
			p, err := w.repo.Part(w.ctx, 0, w.log)
			if err != nil {
				t.Fatal(err)
			}
			rec, err := w.repo.KeepEtcd(w.ctx, p, w.log)
			if err != nil || rec.Position.Seq != w.log.tail() {
				t.Fatalf("%+v, %v", rec, err)
			}
			if err := w.repo.PutAside(w.ctx, rec, p.State, nil); err != nil {
				t.Fatal(err)
			}
			kept := w.entriesAside(rec.Aside.Name)
			for seq := uint64(16); seq <= 40; seq++ {
				if kept[seq] != first[seq-1].Position() {
					t.Errorf("entry %d: %v was kept, object storage had %v", seq, kept[seq], first[seq-1].Position())
				}
			}
			if done, err := w.repo.Interrupted(w.ctx, p); done != nil || err != nil {
				t.Errorf("etcd was not changed: %+v, %v", done, err)
			}
			// Interrupted behind that, it is only to be ended.
			w.log.sealed.EpochBase, w.log.epoch = rec.EpochBase, rec.EpochBase+1
			if p, err = w.repo.Part(w.ctx, 0, w.log); err != nil {
				t.Fatal(err)
			}
			done, err := w.repo.Interrupted(w.ctx, p)
			if err != nil || done == nil || done.Aside.Name != rec.Aside.Name {
				t.Fatalf("the recovery before: %+v, %v", done, err)
			}
			if err := w.repo.Discard(w.ctx, done); err != nil {
				t.Fatal(err)
			}
			if err := w.repo.CheckHistory(w.ctx, 0, w.log); err != nil {
				t.Error(err)
			}
			w.goOn(w.mustLoad())
			w.writeRandom(testRand(33), 10)
			w.seal(w.log.tail())
			w.goOn(w.mustLoad())
		})
	}
}

// A term that spilled an entry and sealed nothing has used its epoch, too.
func TestRecoverCountsEpochsOfSpills(t *testing.T) {
	t.Parallel()
	w := randomWorld(t, 10, 10)
	e := w.log.entry(10).Position().Next(wal.KindEffects, 90, time.Now().UnixMilli(), []byte(strings.Repeat("x", 100)))
	if _, err := w.shard.Spill(w.ctx, e); err != nil {
		t.Fatal(err)
	}
	if rec, err := w.recover(0); err != nil || rec.EpochBase != 90 {
		t.Errorf("%+v, %v", rec, err)
	}
}
