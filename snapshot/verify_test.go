package snapshot

import (
	"errors"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/s3segments"
)

// threeSnapshots has the snapshots a, b and c, with two segments before each.
func threeSnapshots(t *testing.T) *world {
	w, rng := newWorld(t), testRand(7)
	for _, name := range []string{"a", "b", "c"} {
		for range 2 {
			w.writeRandom(rng, 10)
			w.seal(w.log.tail())
		}
		w.create(name)
	}
	return w
}

func (w *world) keepNewest(n int, logOnly bool) {
	w.t.Helper()
	p, err := w.repo.PlanGC(w.ctx, GCOptions{Keep: n, LogOnly: logOnly, Heads: map[int]Head{0: w.log}, Grace: time.Nanosecond})
	if err == nil {
		_, err = w.repo.RunGC(w.ctx, p, nil)
	}
	if err != nil {
		w.t.Fatalf("%v", err)
	}
}

func (w *world) verifyByReplay(name string, progress func(Progress)) (Verified, error) {
	got, err := w.repo.Verify(w.ctx, name, VerifyOptions{Replay: true, Heads: map[int]Head{0: w.log}, Progress: progress})
	if err != nil {
		return Verified{}, err
	}
	return got[0], nil
}

func TestVerifyReplayAfterCleanUp(t *testing.T) {
	t.Parallel()
	w := threeSnapshots(t)
	expect := func(name, from string) {
		t.Helper()
		v, err := w.verifyByReplay(name, nil)
		if err != nil || v.ReplayedFrom != from || (v.ReplaySkipped != "") != (from == "") {
			t.Errorf("%s: %+v, %v; want it replayed from %q", name, v, err, from)
		}
	}
	w.keepNewest(2, true) // a stays, without the log after it
	expect("a", "")
	expect("b", "")
	expect("c", "snapshot b")
	w.keepNewest(1, false) // no segment is left
	expect("c", "")
}

func TestVerifyReplayReportsLostSegments(t *testing.T) {
	t.Parallel()
	w := threeSnapshots(t)
	w.keepNewest(2, false)
	segments := w.keys("shards/0000/segments/")
	w.delete(segments[len(segments)-1])
	if _, err := w.verifyByReplay("c", nil); !errors.Is(err, s3segments.ErrMissing) {
		t.Errorf("a gap in the retained log: %v", err)
	}

	w.writeRandom(testRand(8), 10)
	w.seal(w.log.tail())
	w.delete(w.keys("shards/0000/segments/")...)
	if _, err := w.verifyByReplay("c", nil); !errors.Is(err, s3segments.ErrMissing) {
		t.Errorf("more is gone than any snapshot covers: %v", err)
	}
}

func TestVerifyReplayDuringCleanUp(t *testing.T) {
	t.Parallel()
	w := threeSnapshots(t)
	cleaned := false
	v, err := w.verifyByReplay("c", func(p Progress) {
		if p.Phase == PhaseReplay && !cleaned {
			cleaned = true
			w.keepNewest(1, false)
		}
	})
	if err != nil || !cleaned || v.ReplaySkipped == "" || v.ReplayedFrom != "" {
		t.Errorf("%+v, %v; cleaned up: %v", v, err, cleaned)
	}
}
