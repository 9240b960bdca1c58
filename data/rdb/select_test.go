package rdb

import (
	"bytes"
	"fmt"
	"runtime"
	"testing"

	"github.com/redoubtdb/redoubt/data/keyspace"
)

// Large values that are not wanted take no memory.
func TestSelectSkipsOtherKeys(t *testing.T) {
	const elements = 40_000
	all := keyspace.New(keyspace.Config{})
	defer all.Close()
	db := all.DB(1)
	hash, _ := db.HashForWrite([]byte("hash"))
	list, _ := db.ListForWrite([]byte("list"))
	zset, _ := db.ZSetForWrite([]byte("zset"))
	stream, _ := db.StreamForWrite([]byte("stream"))
	for i := range elements {
		text := fmt.Appendf(nil, "%0100d", i)
		hash.Set(text, text)
		list.Push(false, text)
		zset.Set(text, 1)
		stream.Add(keyspace.StreamID{MS: uint64(i + 1)}, [][]byte{[]byte("f"), text})
	}
	stream.CreateGroup([]byte("g"), keyspace.StreamID{}, 0)
	db.SetString([]byte("string"), make([]byte, 20<<20))
	for n := range 3 {
		all.DB(n).SetString([]byte("wanted"), []byte("yes"))
	}
	var file bytes.Buffer
	if _, err := Save(&file, all, SaveOptions{}); err != nil {
		t.Fatal(err)
	}

	some := keyspace.New(keyspace.Config{})
	defer some.Close()
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_, err := Select(&file, some, func(db int, key []byte) bool { return db != 0 && string(key) == "wanted" })
	runtime.ReadMemStats(&after)
	if _, found := some.DB(2).Lookup([]byte("wanted")); err != nil || !found || some.Len() != 2 {
		t.Errorf("loaded %d keys: %v", some.Len(), err)
	}
	if n := after.TotalAlloc - before.TotalAlloc; n > 2<<20 {
		t.Errorf("allocated %d bytes", n)
	}
}
