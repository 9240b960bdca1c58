package clusterlog_test

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"testing"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
	"github.com/redoubtdb/redoubt/snapshot/logslice"
	"github.com/redoubtdb/redoubt/test/logtest"
	"github.com/redoubtdb/redoubt/wal/level"
)

func keysOf(ks *keyspace.Keyspace) (keys []string) {
	defer ks.Close()
	ks.DB(0).Each(func(name []byte, _ keyspace.Ref) bool {
		keys = append(keys, string(name))
		return true
	})
	slices.Sort(keys)
	return keys
}

// Only the snapshot knows that the flush spares the slot of a, which is being handed over.
func TestSomeKeysOfAShardInAMove(t *testing.T) {
	t.Parallel()
	w, ctx := logtest.New(t), t.Context()
	w.Level = level.JSON
	s := clusterlog.Open(w.Etcd, w.Store, w.Keys, logtest.Cluster, nil).Shard(0)
	w.Write("0 SET a 1; 0 SET b 1", `0 STATE.SLOTS {"shard":0,"version":1,"claims":[],"moves":[{"slots":"15495","source":1,"phase":"ready","since":1}]}`)
	_, err := s.Snapshots.Create(ctx, snapshot.CreateOptions{Name: "s", UpTo: 1, TempDir: t.TempDir(), Shards: []snapshot.Source{{Slots: "0-16383", Head: w.Head}}})
	logtest.Must(t, err)
	w.Write("0 FLUSHALL")
	at := w.Write("0 SET c 1; 0 SET d 1; 0 SET e 1")
	wanted := logslice.Selector{Match: func(name []byte) bool { return name[0] != 'c' }}.Set()

	keys, err := s.LoadKeys(ctx, at, wanted, math.MaxInt64)
	logtest.Must(t, err)
	if got := fmt.Sprint(keysOf(keys.Keyspace), " ", keys.Ownership.Kept()); got != "[a d e] 15495" {
		t.Errorf("LoadKeys: %s", got)
	}
	if _, err := s.LoadKeys(ctx, at, wanted, 1); !errors.Is(err, clusterlog.ErrOverLimit) {
		t.Errorf("without memory: %v", err)
	}
	other := at
	other.Chain++
	if _, err := s.LoadKeys(ctx, other, wanted, math.MaxInt64); !errors.Is(err, logslice.ErrOtherLog) {
		t.Errorf("at a position of another log: %v", err)
	}

	// The hidden key is loaded, but has no rank.
	selection, err := s.Select(ctx, at.Seq, snapshot.SelectOptions{Want: wanted.Has, Ranks: true, Memory: 1 << 20, TempDir: t.TempDir()})
	logtest.Must(t, err)
	defer selection.Close()
	ks, err := selection.Load(ctx)
	logtest.Must(t, err)
	got := fmt.Sprint(keysOf(ks), " of ", selection.Keys)
	logtest.Must(t, selection.Each(ctx, 0, func(rank, _ int, ref keyspace.Ref) error {
		got += fmt.Sprintf(", %d %s", rank, ref.Key())
		return nil
	}))
	if want := "[a d e] of 3, 1 d, 2 e"; got != want {
		t.Errorf("Select: %s, want %s", got, want)
	}
}
