package keyspace

import (
	"bytes"
	"testing"
)

const minute = 60_000

// usedKeys makes a key of each layout of records.
func usedKeys(db *DB) [][]byte {
	db.SetString([]byte("inline"), []byte("v"))
	db.SetString([]byte("long"), make([]byte, inlineMax+1))
	db.SetString(bytes.Repeat([]byte("k"), 10_000), []byte("long key"))
	h, _ := db.HashForWrite([]byte("hash"))
	h.Set([]byte("f"), []byte("v"))
	return [][]byte{[]byte("inline"), []byte("long"), bytes.Repeat([]byte("k"), 10_000), []byte("hash")}
}

// TestIdleSeconds: it is kept when a key was used, whatever becomes of its record.
func TestIdleSeconds(t *testing.T) {
	ks := New(Config{})
	db, now := ks.DB(0), int64(1<<usageBits-5)*1000 // the time begins anew soon
	ks.SetTime(now)
	keys := usedKeys(db)
	ks.SetTime(now + 10_000)
	idle := func(db *DB, key []byte, want int64) {
		t.Helper()
		ref, ok := db.Lookup(key)
		if !ok {
			t.Fatalf("%.10q is gone", key)
		}
		if got := ks.IdleSeconds(ref); got != want {
			t.Errorf("%.10q is idle for %d seconds, should be %d", key, got, want)
		}
	}
	for _, key := range keys {
		idle(db, key, 10)
		db.SetExpire(key, now)
		db.Persist(key)
		db.SetExpire(key, now)
		idle(db, key, 10)
		db.Rename(key, []byte("other"))
		idle(db, []byte("other"), 10)
		db.Move(ks.DB(1), []byte("other"))
		idle(ks.DB(1), []byte("other"), 10)
		ks.DB(1).CopyTo(db, []byte("other"), key)
		idle(db, key, 0)
		ref, _ := ks.DB(1).Lookup([]byte("other"))
		ks.Use(ref)
		idle(ks.DB(1), []byte("other"), 0)
		ks.SetIdleSeconds(ref, 1000)
		idle(ks.DB(1), []byte("other"), 1000)
		ks.DB(1).SetString([]byte("other"), []byte("v"))
		idle(ks.DB(1), []byte("other"), 0)
		ks.DB(1).Delete([]byte("other"))
	}
	checkKeyspace(t, ks)
}

// TestFrequency: a count grows by use, ever more slowly, falls by time, and outlives a new value.
func TestFrequency(t *testing.T) {
	ks := New(Config{LFU: true, LFULogFactor: 0, LFUDecayTime: 2})
	db, now := ks.DB(0), int64(1<<16-1)*minute
	ks.SetTime(now)
	for _, key := range usedKeys(db) {
		ks.SetTime(now)
		ref, _ := db.Lookup(key)
		expect := func(when string, want uint8) {
			t.Helper()
			ref, _ := db.Lookup(key)
			if got := ks.Frequency(ref); got != want {
				t.Errorf("%.10q %s: %d, should be %d", key, when, got, want)
			}
		}
		expect("when new", freshCounter)
		for range 20 {
			ks.Use(ref)
		}
		expect("after 20 uses", freshCounter+20)
		ks.SetTime(now + 7*minute) // past the end of what minutes hold
		expect("7 minutes later", freshCounter+17)
		db.SetString(key, make([]byte, 10))
		expect("after it was set", freshCounter+17)
		ks.SetFrequency(refOf(db, key), 255)
		ks.Use(refOf(db, key))
		expect("at the end", 255)
		ks.SetTime(now + 1000*minute)
		expect("long after", 0)
	}
	ks.Config().LFULogFactor = 10
	ref := refOf(db, []byte("inline"))
	ks.SetFrequency(ref, freshCounter)
	for range 1000 {
		ks.Use(ref)
	}
	if got := ks.Frequency(ref); got < 10 || got > 30 { // 18 by Redis's documentation
		t.Errorf("1000 uses count as %d", got)
	}
}

func refOf(db *DB, key []byte) Ref {
	ref, _ := db.Lookup(key)
	return ref
}

func BenchmarkUse(b *testing.B) {
	db := filled(1000)
	buf := make([]byte, 0, 16)
	for i := 0; b.Loop(); i++ {
		if ref, ok := db.Lookup(key16(buf, i%1000)); ok {
			db.ks.Use(ref)
		}
	}
}
