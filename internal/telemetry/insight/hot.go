package insight

import (
	"cmp"
	"hash/maphash"
	"math/rand/v2"
	"slices"
	"time"
)

// HotKey is a key with an estimate of how many commands name it per second.
type HotKey struct {
	DB     int     `json:"db"`
	Name   string  `json:"name,omitempty"`
	Reads  float64 `json:"reads"`
	Writes float64 `json:"writes"`
}

const (
	// perStride is after how many sampled commands only half as many are sampled.
	perStride = 256
	// credible is how often a key must be sampled before an estimate says more than that it was lucky.
	credible = 3
	// maxHashed is how much of each end of a key tells it from others.
	maxHashed = 1 << 10
)

// keyID tells keys apart, in constant time and space.
type keyID struct {
	db, size   int
	head, tail uint64
}

var seed = maphash.MakeSeed()

func idOf(db int, key []byte) keyID {
	n := min(len(key), maxHashed)
	return keyID{db, len(key), maphash.Bytes(seed, key[:n]), maphash.Bytes(seed, key[len(key)-n:])}
}

// Uses counts how often keys are used during some time. It takes every command at first and ever
// fewer as they go on, so its time and memory grow with the logarithm of their number: of a million it
// takes some 3,000. The zero value is empty. It is not safe for concurrent use.
type Uses struct {
	Lasted time.Duration // set by who ends it

	taken, skip int
	keys        map[keyID]use
}

type use struct {
	name                   string
	samples, reads, writes int
}

// Skip is called for each command, and reports whether it is left out. If not, Take must follow.
func (u *Uses) Skip() bool {
	u.skip--
	return u.skip >= 0
}

// Take returns how many commands the present one stands for.
func (u *Uses) Take() (weight int) {
	weight = 1 << (u.taken / perStride)
	u.taken++
	u.skip = rand.IntN(2*weight - 1) // at random, or a client's loop could keep step with it
	return weight
}

// Add notes a key of a command that was taken.
func (u *Uses) Add(db int, key []byte, write bool, weight int) {
	if u.keys == nil {
		u.keys = map[keyID]use{}
	}
	id := idOf(db, key)
	k, known := u.keys[id]
	if !known {
		k.name = Shown(key)
	}
	k.samples++
	if write {
		k.writes += weight
	} else {
		k.reads += weight
	}
	u.keys[id] = k
}

// Hottest returns the Top most used keys over several times that have ended.
func Hottest(times []*Uses) []HotKey {
	all, seconds := map[keyID]use{}, 0.0
	for _, u := range times {
		seconds += u.Lasted.Seconds()
		for id, k := range u.keys {
			sum := all[id]
			all[id] = use{k.name, sum.samples + k.samples, sum.reads + k.reads, sum.writes + k.writes}
		}
	}
	var hot []HotKey
	for id, k := range all {
		if k.samples >= credible {
			hot = append(hot, HotKey{id.db, k.name, float64(k.reads) / seconds, float64(k.writes) / seconds})
		}
	}
	slices.SortFunc(hot, func(a, b HotKey) int { return cmp.Compare(b.Reads+b.Writes, a.Reads+a.Writes) })
	return hot[:min(len(hot), Top)]
}
