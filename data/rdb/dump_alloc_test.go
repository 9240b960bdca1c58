package rdb

import (
	"bytes"
	"math"
	"runtime"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/keyspace"
)

// smallDumps returns a dump of each type that is read in a batch's buffers, with the given element.
func smallDumps(t *testing.T, element string) map[string][]byte {
	db := keyspace.New(keyspace.Config{Databases: 1}).DB(0)
	b := db.NewBatch()
	hash := b.NewHash()
	hash.Set([]byte("field"), []byte(element))
	b.AddObject([]byte("hash"), hash, keyspace.NoExpire)
	zset := b.NewZSet()
	zset.Set([]byte(element), 1)
	b.AddObject([]byte("zset"), zset, keyspace.NoExpire)
	b.AddString([]byte("string"), []byte(element), keyspace.NoExpire)
	db.Take(b, false)

	dumps := map[string][]byte{}
	for _, key := range []string{"hash", "zset", "string"} {
		dumps[key] = dumpOfKey(t, db, key)
	}
	return dumps
}

func dumpOfKey(t *testing.T, db *keyspace.DB, key string) []byte {
	ref, _ := db.Lookup([]byte(key))
	dump, err := AppendDump(nil, ref, 0)
	if err != nil {
		t.Fatal(err)
	}
	return dump
}

func TestRestoreOfASmallValueAllocatesLittle(t *testing.T) {
	ks := keyspace.New(keyspace.Config{Databases: 1})
	for key, dump := range smallDumps(t, "value") {
		// The best run counts, because a pool may drop its buffers at any time.
		least := uint64(math.MaxUint64)
		for range 30 {
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			err := Restore(dump, ks, ks.NewDB(), []byte(key), keyspace.NoExpire)
			runtime.ReadMemStats(&after)
			if err != nil {
				t.Fatal(err)
			}
			least = min(least, after.TotalAlloc-before.TotalAlloc)
		}
		if least > 4<<10 {
			t.Errorf("restoring a %s of %d bytes allocates %d", key, len(dump), least)
		}
	}
}

func TestRestoredValuesShareNoBuffer(t *testing.T) {
	ks := keyspace.New(keyspace.Config{Databases: 1})
	db := ks.NewDB()
	want := map[string][]byte{}
	for _, letter := range []string{"a", "b", "c", "d"} {
		for typ, dump := range smallDumps(t, strings.Repeat(letter, 10)) {
			want[typ+letter] = dump
		}
	}
	for key, dump := range want {
		if err := Restore(dump, ks, db, []byte(key), keyspace.NoExpire); err != nil {
			t.Fatal(err)
		}
	}
	for key, dump := range want {
		if got := dumpOfKey(t, db, key); !bytes.Equal(got, dump) {
			t.Errorf("%s has changed from %q to %q", key, dump, got)
		}
	}
}
