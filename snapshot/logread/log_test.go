package logread

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/test/logtest"
	"github.com/redoubtdb/redoubt/test/testenv"
	"github.com/redoubtdb/redoubt/wal"
)

var must = logtest.Must

func start(t *testing.T) (*logtest.Log, *Log) {
	t.Parallel()
	w := logtest.New(t)
	return w, &Log{Segments: w.Segments, Head: w.Head, Keys: w.Keys.Shard(0)}
}

// noise is a value that does not compress.
func noise(n int) string {
	b := make([]byte, n/2)
	rand.NewChaCha8([32]byte{}).Read(b)
	return fmt.Sprintf("%x", b)
}

func TestReadWhileTheHeadIsTrimmed(t *testing.T) {
	w, l := start(t)
	positions := []wal.Position{{}, w.Write("0 SET k v")}
	w.Encrypt()
	positions = append(positions, w.Write("0 SET k v"))
	oldest := w.Seal()
	positions = append(positions, w.Write("0 SET k v"))
	var got []string
	end, err := l.Read(t.Context(), wal.Position{}, math.MaxUint64, func(e *wal.Entry, in Place) error {
		if got = append(got, fmt.Sprint(e.Seq, in, e.Encrypted)); e.Seq == 1 {
			w.Seal()
			positions = append(positions, w.Write("0 SET k v"))
		}
		return nil
	})
	if want := []string{"1segmentfalse", "2segmentfalse", "3segmentfalse", "4headfalse"}; err != nil || end != positions[4] || !slices.Equal(got, want) {
		t.Fatalf("%v up to %v, %v", got, end, err)
	}
	w.Write("0 SET k v")
	refuse := func(*wal.Entry, Place) error { return errors.New("an entry was delivered") }
	for _, want := range positions {
		if got, err := l.Position(t.Context(), want.Seq); got != want || err != nil {
			t.Errorf("%v, %v; want %v", got, err, want)
		}
		want.Chain++
		if _, err := l.Read(t.Context(), want, 9, refuse); !errors.Is(err, wal.ErrChain) && !errors.Is(err, etcdfence.ErrDiverged) {
			t.Errorf("after entry %d of another log: %v", want.Seq, err)
		}
	}
	if _, err := l.Position(t.Context(), 6); !errors.Is(err, ErrBeyond) {
		t.Errorf("beyond the end: %v", err)
	}
	if end, err := (&Log{Segments: w.Segments}).Read(t.Context(), wal.Position{}, 9, func(*wal.Entry, Place) error { return nil }); err != nil || end != positions[3] {
		t.Errorf("without etcd: %v, %v", end, err)
	}
	must(t, w.Store.Delete(t.Context(), oldest))
	if err := l.Follow(t.Context(), positions[1], refuse, nil); !errors.Is(err, s3segments.ErrMissing) {
		t.Errorf("after a clean-up: %v", err)
	}
}

// endedWatches tells why each has.
type endedWatches struct {
	*etcdfence.Shard
	why chan error
}

func (h endedWatches) Follow(ctx context.Context, from wal.Position, to etcdfence.Handler) error {
	err := h.Shard.Follow(ctx, from, to)
	h.why <- err
	return err
}

func TestSlowFollowerGoesOnFromStorage(t *testing.T) {
	w, l := start(t)
	head := endedWatches{w.Head, make(chan error, 10)}
	l.Head = head
	const stalled = queuedBytes>>20 + 3
	var seen uint64
	done := errors.New("done")
	err := l.Follow(t.Context(), wal.Position{}, func(e *wal.Entry, _ Place) error {
		if seen++; e.Seq != seen {
			t.Fatalf("entry %d in the place of %d", e.Seq, seen)
		}
		return nil
	}, func() error {
		switch seen {
		case 0:
			for range stalled {
				w.Write("0 SET k " + strings.Repeat("v", 1<<20))
			}
			select {
			case why := <-head.why:
				if !errors.Is(why, errBehind) {
					return why
				}
			case <-time.After(testenv.Patience):
				t.Fatal("the watch goes on gathering for a reader that stands still")
			}
			w.Seal()
			w.Link.Fail.Store(2)
		case stalled:
			w.Write("0 DEL k")
		case stalled + 1:
			return done
		}
		return nil
	})
	if !errors.Is(err, done) {
		t.Fatal(err)
	}
}

func TestBeforeWithSteppedClocks(t *testing.T) {
	w, l := start(t)
	rng := rand.New(rand.NewPCG(testenv.Seed(t, 1), 0))
	var stamps []Stamp
	var segments []string
	for i := range 45 {
		if w.Now = w.Now.Add(time.Duration(rng.IntN(3)) * time.Second); rng.IntN(6) == 0 {
			w.Now = w.Now.Add(time.Duration(rng.IntN(20)-12) * time.Second)
		}
		stamps = append(stamps, Stamp{w.Write("0 SET k " + noise(smallSegment)).Seq, w.Now})
		if i%7 == 6 {
			segments = append(segments, w.Seal())
		}
	}
	// One is without metadata, as of an earlier version, and one was cleaned up.
	body, err := w.Store.Get(t.Context(), segments[2])
	must(t, errors.Join(err, w.Store.Delete(t.Context(), segments[0], segments[2]), w.Store.Put(t.Context(), segments[2], body, s3segments.PutOptions{})))
	for i, near := range stamps {
		at, want := near.Time.Add(time.Duration(i%2)*time.Microsecond), Cut{Last: Stamp{Seq: 7}}
		for _, s := range stamps[7:] {
			switch {
			case !s.Time.Before(at) && want.Next.Seq == 0:
				want.Next = s
			case s.Time.Before(at) && (int(s.Seq) == len(stamps) || !stamps[s.Seq].Time.Before(at)):
				want.Last, want.Choices = s, append(want.Choices, s)
			}
		}
		if got, err := l.Before(t.Context(), at, nil); err != nil || !reflect.DeepEqual(got, want) {
			t.Fatalf("at %v: %v, %v; want %v", at, got, err, want)
		}
	}
	w.Link.Bytes.Store(0)
	if _, err := l.Before(t.Context(), time.Now(), nil); err != nil || w.Link.Bytes.Load() > int64(len(body))*3/2 {
		t.Errorf("%d bytes were fetched, the segment without stamps has %d: %v", w.Link.Bytes.Load(), len(body), err)
	}
}

// A clock that is hours behind for a while does not hide what was stamped rightly before.
func TestBeforeLooksBackByTheStoresClock(t *testing.T) {
	w, l := start(t)
	zero := w.Now
	for stored, stamped := range []time.Duration{0, 1, 2, 3, -5, -4, 6} {
		w.Now = zero.Add(stamped * time.Hour)
		w.Write("0 SET k v")
		w.StoredAt(w.Seal(), zero.Add(time.Duration(stored)*time.Hour))
	}
	asked := 0
	cut, err := l.Before(t.Context(), zero.Add(150*time.Minute), func(done, _ int) { asked = done })
	if err != nil || !cut.Stepped() || cut.Last.Seq != 6 || cut.Next.Seq != 4 || asked != 5 {
		t.Fatalf("%+v of %d segments, %v", cut, asked, err)
	}
}

// A deposed primary's segment overlaps those of the log, and reaches beyond the sealed pointer.
func TestOverlappingSegmentsAreSearchedOnce(t *testing.T) {
	w, l := start(t)
	base := w.Write("0 SET k 1")
	w.Write("0 SET k 2")
	w.Seal()
	w.Write("0 SET k 3")
	w.Seal()
	w.Write("0 SET k 4")
	orphan := s3segments.NewWriter(s3segments.Header{Cluster: logtest.Cluster, Epoch: base.Epoch, Base: base})
	_, err := l.Read(t.Context(), base, 4, func(e *wal.Entry, _ Place) error { return orphan.Add(e) })
	must(t, err)
	body, _, err := orphan.Finish()
	must(t, err)
	must(t, w.Store.Put(t.Context(), fmt.Sprintf("shards/0000/segments/%020d-%020d-%d.seg", 2, 4, base.Epoch), body, s3segments.PutOptions{}))
	var got []uint64
	_, err = l.Search(t.Context(), []byte("k"), time.Time{}, nil, func(e *wal.Entry, _ Place) error {
		got = append(got, e.Seq)
		return nil
	})
	if err != nil || !slices.Equal(got, []uint64{1, 2, 3, 4}) {
		t.Fatal(got, err)
	}
}
