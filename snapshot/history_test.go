package snapshot

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/wal"
)

func TestBehind(t *testing.T) {
	t.Parallel()
	state := func(tail uint64, base, revision int64) etcdfence.State {
		return etcdfence.State{Tail: tail, Sealed: etcdfence.Sealed{EpochBase: base}, Revision: revision}
	}
	segments := []s3segments.SegmentInfo{seg(1, 10, 5, 1), seg(11, 20, 9, 1)}
	at := []claim{{wal.Position{Seq: 25, Epoch: 7}, "snapshot s"}}
	for _, c := range []struct {
		name   string
		claims []claim
		state  etcdfence.State
		want   string
	}{
		{"etcd has more", at, state(30, 0, 100), ""},
		{"all is sealed", nil, state(20, 0, 9), ""},
		{"a segment past the end", nil, state(19, 0, 100), "up to entry 20 (shards/0000/segments/11-20-9), etcd only up to entry 19"},
		{"a snapshot past the end", at, state(24, 0, 100), "up to entry 25 (snapshot s)"},
		{"an epoch that etcd has not given", at, state(30, 0, 8), "epoch 9 (shards/0000/segments/11-20-9), but etcd has issued no epoch above 8"},
		{"epochs of an earlier etcd", at, state(30, 9, 1), ""},
	} {
		if got := behind(segments, c.claims, c.state); !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s: %q, want %q", c.name, got, c.want)
		}
	}
}

// backup is what a copy of etcd's folder has of the log.
type backup struct {
	entries int
	sealed  etcdfence.Sealed
	epoch   int64
}

func (w *world) backup() backup { return backup{len(w.log.entries), w.log.sealed, w.log.epoch} }

// putBack makes etcd what it was, and the live data with it.
func (w *world) putBack(b backup) {
	w.t.Helper()
	w.log.entries, w.log.sealed, w.log.epoch = w.log.entries[:b.entries:b.entries], b.sealed, b.epoch
	st := newReplay(w.repo.o.Keyspace)
	for _, e := range w.log.entries {
		if err := st.entry(e); err != nil {
			w.t.Fatal(err)
		}
	}
	w.live, w.apply = st.ks, newReplayer(st.ks)
}

// forkedWorld has a snapshot at entry 10, of which etcd's backup knows, and a log that
// went on to entry 40 after it, in segments.
func forkedWorld(t *testing.T) (*world, backup) {
	w := randomWorld(t, 15, 10)
	w.create("common")
	b := w.backup()
	w.writeRandom(testRand(20), 25)
	w.seal(25)
	w.seal(40)
	return w, b
}

// refused checks that nothing is made of or deleted from what is there, and that all
// who are asked say why.
func (w *world) refused(kind error) {
	w.t.Helper()
	before := w.keys("")
	_, gc := w.repo.PlanGC(w.ctx, w.gcOptions(1))
	_, load := w.load()
	_, create := w.repo.Create(w.ctx, w.options("refused"))
	for what, err := range map[string]error{
		"CheckHistory": w.repo.CheckHistory(w.ctx, 0, w.log), "clean-up": gc, "load": load, "create": create,
	} {
		if !errors.Is(err, kind) || !errors.Is(err, ErrOtherHistory) || !strings.Contains(err.Error(), "redoubt recover --dry-run") {
			w.t.Errorf("%s: %v, want %v", what, err, kind)
		}
	}
	if after := w.keys(""); len(after) != len(before) {
		w.t.Errorf("had %v, left %v", before, after)
	}
}

func TestEtcdPutBack(t *testing.T) {
	t.Parallel()
	w, old := forkedWorld(t)
	w.putBack(old)
	w.refused(ErrEtcdBehind)
}

// A second history that has gone past the first one's end, with and without segments.
func TestEtcdPutBackAndGoneOn(t *testing.T) {
	t.Parallel()
	w, old := forkedWorld(t)
	w.putBack(old)
	w.log.epoch = 50
	w.writeRandom(testRand(21), 40)
	w.refused(ErrForked)
	w.seal(30)
	w.refused(ErrForked)
	w.seal(55)
	w.refused(ErrForked)
}

// Of the first history nothing is left but a snapshot, which the second has passed.
func TestEtcdPutBackBeforeSnapshot(t *testing.T) {
	t.Parallel()
	w, old := forkedWorld(t)
	w.writeRandom(testRand(22), 2)
	w.create("first")
	w.delete(w.keys("shards/0000/segments/")[1:]...)
	w.putBack(old)
	w.refused(ErrEtcdBehind)
	w.log.epoch = 50
	w.writeRandom(testRand(23), 40)
	w.refused(ErrForked)
	w.seal(50)
	w.refused(ErrForked)
}

// The log reaches as far as the segments, and etcd cannot have given their epochs.
func TestEpochsFromTheFuture(t *testing.T) {
	t.Parallel()
	w, _ := forkedWorld(t)
	w.log.epoch--
	w.refused(ErrEtcdBehind)
}

// A deposed primary leaves a segment that overlaps its successor's, or that nobody
// points to yet; a spill may lie past the end of the log; a damaged segment under a
// snapshot is there to be cleaned up. None of this looks like another history.
func TestSoundShardIsNotRefused(t *testing.T) {
	t.Parallel()
	w := randomWorld(t, 40, 10)
	old := w.log.sealedAt()
	w.seal(30)
	w.log.sealed = old
	w.log.epoch++
	w.writeRandom(testRand(25), 1)
	if err := w.repo.CheckHistory(w.ctx, 0, w.log); err != nil {
		t.Errorf("uploaded and not pointed to: %v", err)
	}
	w.seal(20)
	w.seal(41)
	next := w.log.entry(41).Position().Next(wal.KindEffects, w.log.epoch, 1, make([]byte, 100))
	if _, err := w.shard.Spill(w.ctx, next); err != nil {
		t.Fatal(err)
	}
	w.create("s")
	if err := w.repo.CheckHistory(w.ctx, 0, w.log); err != nil {
		t.Errorf("overlapping: %v", err)
	}
	w.mustLoad()
	w.change(w.keys("shards/0000/segments/")[2], flip(-50))
	if _, err := w.repo.PlanGC(w.ctx, w.gcOptions(1)); err != nil {
		t.Errorf("clean-up: %v", err)
	}
	w.mustLoad()
}

// A cluster that still worked with the old etcd was uploading a segment when the shard
// was rebuilt in a new one: it comes after the recovery, and is in nobody's way.
func TestStrayAfterRecovery(t *testing.T) {
	t.Parallel()
	w := randomWorld(t, 100, 60)
	rec, err := w.recover(0)
	if err != nil {
		t.Fatal(err)
	}
	w.seal(75)
	stray := w.keys("shards/0000/segments/")[1]
	rec.EpochBase += 1000
	w.begin(rec)
	w.live = w.mustLoad().Keyspace
	w.apply = newReplayer(w.live)
	w.writeRandom(testRand(8), 30)
	w.goOn(w.mustLoad())
	for _, seq := range []uint64{70, 80} {
		w.seal(seq)
		w.goOn(w.mustLoad())
		o := w.options(fmt.Sprintf("at-%d", seq))
		o.UpTo = seq
		if _, err := w.repo.Create(w.ctx, o); err != nil {
			t.Fatal(err)
		}
	}
	for _, keep := range []int{2, 1} { // the first one leaves the stray alone, without the log beside its start
		o := w.gcOptions(keep)
		if keep == 2 {
			o.Grace = time.Hour
		}
		p, err := w.repo.PlanGC(w.ctx, o)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := w.repo.RunGC(w.ctx, p, nil); err != nil {
			t.Fatal(err)
		}
		w.goOn(w.mustLoad())
		if stays := slices.Contains(w.keys("shards/"), stray); stays != (keep == 2) {
			t.Errorf("with %d snapshots there are %v", keep, w.keys("shards/"))
		}
	}
}
