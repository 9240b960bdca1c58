package recovery

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/jobs/changes"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
	"github.com/redoubtdb/redoubt/test/logtest"
	"github.com/redoubtdb/redoubt/wal"
)

// replaced is a region whose standby was promoted after the first entry.
type replaced struct {
	*logtest.Log
	t         *testing.T
	cluster   *clusterlog.Cluster
	promotion Promotion
}

func startReplaced(t *testing.T) *replaced {
	t.Parallel()
	w := &replaced{Log: logtest.New(t), t: t}
	w.cluster = clusterlog.Open(w.Etcd, w.Store, w.Keys, logtest.Cluster, nil)
	w.By = wal.Origin{Cause: wal.ByClient, User: "app"}
	w.promotion = Promotion{Generation: 10, Points: map[int]wal.Position{0: w.Write("0 SET common 1")}, Other: w.Store.Folder("other")}
	w.Seal()
	return w
}

// setAside runs without the master key.
func (w *replaced) setAside() *snapshot.Lost {
	w.t.Helper()
	lost, err := SetAside(w.t.Context(), clusterlog.Open(w.Etcd, w.Store, nil, logtest.Cluster, nil), w.promotion)
	logtest.Must(w.t, err)
	return lost
}

func (w *replaced) snapshot(name string) {
	w.t.Helper()
	_, err := w.cluster.Snapshots.Create(w.t.Context(), snapshot.CreateOptions{Name: name, Shards: []snapshot.Source{{Head: w.Head}}, TempDir: w.t.TempDir()})
	logtest.Must(w.t, err)
}

func (w *replaced) put(key, body string) {
	w.t.Helper()
	logtest.Must(w.t, w.Store.Put(w.t.Context(), key, []byte(body), s3segments.PutOptions{}))
}

// live lists the objects under shards/ and snapshots/.
func (w *replaced) live() (keys []string) {
	logtest.Must(w.t, w.Store.List(w.t.Context(), "s", func(o s3segments.ObjectInfo) error {
		keys = append(keys, o.Key)
		return nil
	}))
	return keys
}

func (w *replaced) wantLive(want []string) {
	w.t.Helper()
	if got := w.live(); !slices.Equal(got, want) {
		w.t.Errorf("the bucket has %q, want %q", got, want)
	}
}

func (w *replaced) wantLost(writes string, gaps ...string) {
	w.t.Helper()
	var got []string
	r, err := changes.NewSource(w.cluster, 0).Lost(w.t.Context(), 0, changes.Options{}, func(c *changes.Change) error {
		got = append(got, fmt.Sprintf("%s:%s", c.User, c.Effects[0].Keys[0]))
		return nil
	})
	logtest.Must(w.t, err)
	if strings.Join(got, " ") != writes || !slices.EqualFunc(r.Gaps, gaps, strings.HasPrefix) {
		w.t.Errorf("lost %q with gaps %q, want %q with %q", got, r.Gaps, writes, gaps)
	}
}

const lostRecord = "aside/lost-00000000000000000010.json"

func TestSetAsideAfterAPromotion(t *testing.T) {
	w := startReplaced(t)
	w.snapshot("before")
	common := w.live()
	w.Encrypt()
	logtest.Must(t, w.Keys.In(w.promotion.Other).Shard(0).Advance(t.Context(), 0)) // another key of the same generation
	w.Write("0 SET sealed 1")
	w.Seal()
	w.Write("0 SET spilled " + strings.Repeat("x", 2<<20))
	w.Write("0 SET head 1", "0 DEL common")
	w.snapshot("after")
	const lost = "app:sealed app:spilled app:head app:common"

	w.setAside()
	logtest.Must(t, w.Store.Delete(t.Context(), lostRecord)) // as after a crash before the last step
	if n := w.setAside().Entries(); n != 3 {
		t.Errorf("%d entries were lost, want 3", n)
	}
	w.wantLive(common)
	w.wantLost(lost)

	w.put("shards/0000/segments/00000000000000000002-00000000000000000009-99.seg", "the other region's log")
	rejoined := w.live()
	w.setAside()
	w.wantLive(rejoined)
	w.wantLost(lost)
}

func TestSetAsideKeepsCommonDataKeys(t *testing.T) {
	w := startReplaced(t)
	w.Encrypt()
	w.put("other/shards/0000/keys/0000000001.json", string(w.Keys.Shard(0).Held().Encode()))
	common := w.live()
	w.Write("0 SET head 1")
	logtest.Must(t, w.Keys.Shard(0).Advance(t.Context(), 1))
	w.setAside()
	w.wantLive(common)
	w.wantLost("app:head")
}

func TestSetAsideOfShardsThatThePromotionDoesNotName(t *testing.T) {
	w := startReplaced(t)
	logtest.Must(t, w.Head.RestoreTopology(t.Context(), nil, []etcdfence.ShardEntry{
		{Number: 0, State: etcdfence.Active, Initial: slot.All()}, {Number: 1, State: etcdfence.Removed}, {Number: 2, State: etcdfence.Active},
	}))
	store := func(shard int) {
		u := wal.Unit{Origin: w.By}
		u.Add(0, []byte("DEL"), fmt.Append(nil, "shard", shard))
		e := wal.Position{}.Next(wal.KindEffects, 1, 0, u.AppendTo(nil))
		e.Level = w.Level
		logtest.Must(t, s3segments.NewShard(w.Store, shard).Keep(t.Context(), wal.Position{}, func(add func(*wal.Entry) error) error { return add(e) }))
	}
	store(1)
	common := w.live()
	store(2)
	w.promotion.Removed = []int{1}
	w.setAside()
	w.wantLive(common)
	w.wantLost("app:shard2", "shard 2, any entries after 1:")
}

func TestLostWritesNameTheirGaps(t *testing.T) {
	w := startReplaced(t)
	var segments []string
	for _, key := range []string{"deleted", "a", "corrupt", "b"} {
		w.Write("0 SET " + key + " 1")
		segments = append(segments, w.Seal())
	}
	logtest.Must(t, w.Store.Delete(t.Context(), segments[0]))
	w.put(segments[2], "corrupt")
	w.setAside()
	w.wantLost("app:a app:b", "shard 0, entries 2 to 2:", "shard 0, entries 4 to 4:")

	// A stored sample of format 1.
	w.put(lostRecord, `{"format":1,"generation":10,"time":"2026-12-29T14:00:00Z","shards":[
		{"shard":0,"point":{"seq":4,"epoch":3,"chain":"00000000000000ff"},"last":7,"head_lost":true}]}`)
	w.wantLost("app:b", "shard 0, entries 6 to 7:", "shard 0, any entries after 7:")
}
