package scrub

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"slices"
	"time"
)

const (
	// meteredPasses is how many passes a Rotation takes where transfer is charged.
	meteredPasses = 30
	// freeBytes may be read by any pass, so a small mirror is read whole.
	freeBytes = 16 << 20
)

// Budget limits a scheduled pass. It reads what a restore of the newest data needs, and the next part of a Rotation.
type Budget struct {
	// Paced is what the rotation may count toward the rate.
	Paced int64
	// Metered is for a bucket in another region. The rotation takes meteredPasses, and the newest data is read only as
	// often as keeps the total below the bytes that have arrived.
	Metered bool
	From    Rotation
}

// Rotation is a shard's progress through all its objects, in the order of their keys' hashes. Its JSON form is stored.
type Rotation struct {
	Next  uint32 `json:"next,omitempty"`  // a hash
	Saved int64  `json:"saved,omitempty"` // bytes, toward an object that is too large for one pass
	// Credit is the bytes that have arrived until Counted, by the bucket's clock, and that no pass has spent.
	Credit  int64     `json:"credit,omitempty"`
	Counted time.Time `json:"counted,omitzero"`
}

// Budget gives a quarter of the interval to the rotations of so many shards, which share the rate.
func (s Schedule) Budget(shards int, from Rotation) *Budget {
	return &Budget{Paced: int64(min(max(s.Interval/4, time.Minute).Seconds()*float64(s.Rate), 1<<62)) / int64(shards), From: from}
}

// item is a segment or a snapshot's file.
type item struct {
	key      string
	size     int64
	modified time.Time
	current  bool // a restore of the newest data needs it
}

// plan returns the keys that a pass leaves out, and where the next one continues.
func (b Budget) plan(items []item) (skipped map[string]bool, next Rotation) {
	var stored, paced, current, arrived int64
	next = b.From
	for _, i := range items {
		stored, paced = stored+i.size, paced+max(i.size, requestCost)
		if i.current {
			current += i.size
		}
		if i.modified.After(b.From.Counted) {
			arrived += i.size
		}
	}
	share := stored
	if b.Paced > 0 && paced > b.Paced {
		share = int64(float64(stored) * float64(b.Paced) / float64(paced))
	}
	if b.Metered {
		share = min(share, max(stored/meteredPasses, freeBytes))
	}
	if share == stored {
		return nil, Rotation{}
	}
	readCurrent := true
	if b.Metered {
		next.Counted = slices.MaxFunc(items, func(a, b item) int { return a.modified.Compare(b.modified) }).modified
		readCurrent = next.afford(arrived-share, current)
	}
	skipped = map[string]bool{}
	for _, i := range next.advance(items, share) {
		if !i.current || !readCurrent {
			skipped[i.key] = true
		}
	}
	return skipped, next
}

// afford adds to the credit, and spends price if that is there. Neither savings nor debts outlast one more purchase.
func (r *Rotation) afford(income, price int64) bool {
	r.Credit += income
	enough := r.Credit >= price
	if enough {
		r.Credit -= price
	}
	r.Credit = min(max(r.Credit, -price), price)
	return enough
}

// advance passes over share bytes of the items, and returns the others.
func (r *Rotation) advance(items []item, share int64) (rest []item) {
	distance := make(map[string]uint32, len(items))
	for _, i := range items {
		sum := sha256.Sum256([]byte(i.key))
		distance[i.key] = binary.BigEndian.Uint32(sum[:]) - r.Next
	}
	rest = slices.SortedFunc(slices.Values(items), func(a, b item) int { return cmp.Compare(distance[a.key], distance[b.key]) })
	for r.Saved += share; len(rest) > 0; rest = rest[1:] {
		if rest[0].size > r.Saved {
			r.Next += distance[rest[0].key]
			return rest
		}
		r.Saved -= rest[0].size
	}
	r.Saved = 0
	return nil
}
