package keyspace

import (
	"context"
	"runtime"
	"strconv"
	"sync"
	"testing"
)

// The last use of a Keyspace is often Close. If the cleanup for unreachable keyspaces started meanwhile, it would
// release the same regions again, and two later databases would share each of them.
func TestCloseDuringGarbageCollection(t *testing.T) {
	ctx, stop := context.WithCancel(t.Context())
	var collector sync.WaitGroup
	defer collector.Wait()
	defer stop()
	collector.Go(func() {
		for ctx.Err() == nil {
			runtime.GC()
		}
	})
	const databases = 500 // a region each, so that closing takes longer than a collection
	key := []byte("key")
	for range 30 {
		ks := New(Config{Databases: databases})
		dbs := make([]*DB, databases)
		for i := range dbs {
			dbs[i] = ks.DB(i)
			dbs[i].SetString(key, []byte("value "+strconv.Itoa(i)))
		}
		for i, db := range dbs {
			if ref, ok := db.Lookup(key); !ok || string(ref.Str()) != "value "+strconv.Itoa(i) {
				t.Fatalf("database %d has lost its value", i)
			}
		}
		ks.Close()
	}
}
