package scripting

import (
	"fmt"
	"runtime"
	"testing"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/data/scriptset"
)

func liveHeap() int64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

func TestManyShortScripts(t *testing.T) {
	const scripts, perScript = 100_000, 128
	source := func(i int) []byte { return fmt.Appendf(nil, "return redis.call('SET', 'key', %d)", i) }
	for _, logs := range []bool{true, false} {
		s := NewStore(StoreEnv{MayLogState: func(int64) bool { return logs }, LogState: func(string, ...string) {}, Changed: func(string) {}})
		s.Attach(keyspace.New(keyspace.Config{}))
		before := liveHeap()
		for i := range scripts {
			sc, err := s.Local.BySource(source(i))
			if err != nil {
				t.Fatal(err)
			}
			s.Retain(sc.SHA, sc.Source)
			s.Trim()
		}
		grown := liveHeap() - before
		if t.Logf("logged: %v, %d bytes", logs, grown); grown > maxCompiled+scripts*perScript {
			t.Error("the cache takes too much memory")
		}
		first := scriptset.Sum(source(0))
		for range 2 { // a rollback does not remove a script that was only compiled again
			s.Begin()
			if sc, err := s.BySHA([]byte(first)); err != nil || sc.SHA != first {
				t.Fatalf("logged: %v, the oldest script: %v", logs, err)
			}
			s.Rollback()
		}
		if v := s.Local.View(s.ks.Scripts()); v.Known != scripts || v.Evicted != 0 {
			t.Errorf("logged: %v, %+v", logs, v)
		}
	}
}
