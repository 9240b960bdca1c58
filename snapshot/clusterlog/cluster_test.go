package clusterlog

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/logread"
	"github.com/redoubtdb/redoubt/test/logtest"
	"github.com/redoubtdb/redoubt/wal"
)

var must = logtest.Must

// history is a log of five entries, each in its own segment. Its clock steps back at entry 4.
type history struct {
	*logtest.Log
	cluster  *Cluster
	segments []string
}

func minute(n int) time.Time { return time.Date(2020, 1, 1, 0, n, 0, 0, time.UTC) }

func newHistory(t *testing.T) *history {
	t.Parallel()
	h := &history{Log: logtest.New(t)}
	h.cluster = Open(h.Etcd, h.Store, nil, logtest.Cluster, nil)
	for _, n := range []int{1, 3, 7, 5, 9} {
		h.Now = minute(n)
		h.Write(fmt.Sprintf("0 SET k%d v", n))
		h.segments = append(h.segments, h.Seal())
	}
	return h
}

// snapshot takes one of an entry, and returns the key of its file.
func (h *history) snapshot(t *testing.T, seq uint64) string {
	m, err := snapshot.Open(h.Store, logtest.Cluster, snapshot.Options{}).Create(t.Context(), snapshot.CreateOptions{
		Name: fmt.Sprint("s", seq), UpTo: seq, TempDir: t.TempDir(), Shards: []snapshot.Source{{Slots: "0-16383", Head: h.Head}},
	})
	must(t, err)
	return m.Shards[0].RDB.Key
}

func TestClockStepLosesNoWriteOnEitherSide(t *testing.T) {
	h := newHistory(t)
	cut, err := h.cluster.Locate(t.Context(), Layout{}, snapshot.CutQuery{At: minute(6)}, nil)
	must(t, err)
	if s := cut.Shards[0]; s.Seq != 4 || s.Slots != slot.All() || len(cut.Notes) != 1 {
		t.Errorf("a restore ends at entry %d, with notes %q", s.Seq, cut.Notes)
	}
	if seq, err := h.cluster.Shard(0).Since(t.Context(), minute(6), nil); seq != 2 || err != nil {
		t.Errorf("a stream starts after entry %d: %v", seq, err)
	}
}

func TestStandaloneCutReadsNoOwnership(t *testing.T) {
	h := newHistory(t)
	h.Link.Requests.Store(0)
	_, _, err := h.cluster.Snapshots.Locate(t.Context(), h.cluster.Shard(0).Source(), minute(8), 0, nil)
	must(t, err)
	search, at := h.Link.Requests.Swap(0), snapshot.CutPoint{Seq: 2}
	for want, q := range map[int64]snapshot.CutQuery{
		0:      {Exact: []snapshot.CutPoint{at}},
		search: {At: minute(8), Limits: map[int]snapshot.CutPoint{0: at}},
	} {
		cut, err := h.cluster.Locate(t.Context(), Layout{}, q, nil)
		must(t, err)
		if got := h.Link.Requests.Swap(0); got != want || cut.Shards[0].CutPoint != at {
			t.Errorf("%+v: %v after %d requests, want %d", q, cut.Shards[0].CutPoint, got, want)
		}
	}
}

func TestOneShardReachesAsFarAsAStandaloneCluster(t *testing.T) {
	h := newHistory(t)
	check := func(entry time.Time) {
		t.Helper()
		want := entry.Add(time.Millisecond)
		for _, l := range []Layout{{}, LayoutOf(&etcdfence.Topology{Shards: Layout{}.Shards()})} {
			if got, err := h.cluster.RestorableFrom(t.Context(), l, time.Minute); err != nil || !got.Equal(want) {
				t.Errorf("sharded %v: %v, %v; want %v", l.Sharded(), got, err, want)
			}
		}
		_, err := h.cluster.Locate(t.Context(), Layout{}, snapshot.CutQuery{At: want}, nil)
		must(t, err)
		if _, err := h.cluster.Locate(t.Context(), Layout{}, snapshot.CutQuery{At: entry}, nil); !errors.Is(err, snapshot.ErrOutOfReach) {
			t.Errorf("a millisecond earlier: %v", err)
		}
	}
	check(minute(1))
	h.snapshot(t, 2)
	must(t, h.Store.Delete(t.Context(), h.segments[:2]...))
	check(minute(3))
}

func TestLoadPartSurvivesDamageAndCleanUp(t *testing.T) {
	h := newHistory(t)
	ctx, shard := t.Context(), h.cluster.Shard(0)
	h.snapshot(t, 1)
	must(t, h.Store.Delete(ctx, h.snapshot(t, 2)))
	var tried []uint64
	ks, err := shard.LoadPart(ctx, 5, keyspace.Config{}, func(ks *keyspace.Keyspace, base *snapshot.Base) error {
		tried = append(tried, base.Position().Seq)
		if err := base.Select(ctx, ks, func(_ int, key []byte) bool { return string(key) != "k3" }, nil); err != nil {
			return err
		}
		if base.Position().Seq == 1 {
			h.snapshot(t, 4)
			must(t, h.Store.Delete(ctx, h.segments[:4]...))
		}
		_, err := shard.Log.Read(ctx, base.Position(), 5, func(*wal.Entry, logread.Place) error { return nil })
		return err
	})
	must(t, err)
	defer ks.Close()
	if !slices.Equal(tried, []uint64{2, 1, 4}) || ks.DB(0).Len() != 3 {
		t.Errorf("%d keys, after trying the snapshots of entries %v", ks.DB(0).Len(), tried)
	}
}
