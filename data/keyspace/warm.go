package keyspace

import (
	"math/bits"
	"runtime"
)

// WarmAtOnce is how many keys Warm takes: about as many reads of memory as a processor has under way.
const WarmAtOnce = 16

// Warm brings what finding keys will read into the processor's cache. It changes nothing.
//
// Finding one key waits for memory twice, for its bucket and then for its record. Here each step is taken for all keys
// before the next, so that the waits overlap.
func (db *DB) Warm(keys [][]byte) {
	var buckets [WarmAtOnce]*bucket
	var hashes, found [WarmAtOnce]uint64
	switch t := &db.keys; {
	case db.slots != nil:
		db.warmBySlot(keys, &buckets, &hashes)
	case t.count == 0:
		return
	default:
		for i, key := range keys {
			hashes[i] = db.hashOf(key)
			buckets[i] = t.bucketOf(hashes[i])
		}
	}
	var read uint8
	for _, r := range db.readers { // see readEarly
		for _, hash := range hashes[:len(keys)] {
			read |= uint8(r.early.of(db.slotOf(hash)).word(hash))
		}
	}
	for i := range keys {
		found[i] = buckets[i].candidates(tagOf(hashes[i]))
	}
	for i := range keys {
		if found[i] != 0 {
			read |= buckets[i].slots[bits.TrailingZeros64(found[i])>>3].flags
		}
	}
	runtime.KeepAlive(read)
}

// noBucket stands in for the bucket of a table that has none.
var noBucket bucket

// warmBySlot finds the buckets and hashes of keys in tables by slot, which takes more steps.
func (db *DB) warmBySlot(keys [][]byte, buckets *[WarmAtOnce]*bucket, hashes *[WarmAtOnce]uint64) {
	var tables [WarmAtOnce]*table
	for i, key := range keys {
		hashes[i] = db.cfg.HashSeed.slottedHash(key)
	}
	for i := range keys {
		tables[i] = db.keysOf(hashes[i])
	}
	for i := range keys {
		if buckets[i] = &noBucket; tables[i].n > 0 {
			buckets[i] = tables[i].bucketOf(hashes[i])
		}
	}
}
