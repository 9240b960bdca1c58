package keyspace

import (
	"bytes"
	"math/rand/v2"
)

// HashView is a hash without the fields that are due at some time. Like a key, a field lives through the
// millisecond of its expiry. Methods do what those of Hash do. A view follows changes of its hash.
type HashView struct {
	h   *Hash
	now int64
}

// At is the hash as it is seen at a time; at 0 no field is due. Of a nil Hash, Len, Get, Each, Hides and Due
// may be asked: it has no fields.
func (h *Hash) At(nowMs int64) HashView { return HashView{h, nowMs} }

// Hides tells, in constant time, whether any field is due.
func (v HashView) Hides() bool { return v.h != nil && v.h.times != nil && v.h.times.first < v.now }

func (v HashView) due(at int64) bool { return at != NoExpire && at < v.now }

// IsDue tells whether field is there and past its expiry.
func (v HashView) IsDue(field []byte) bool { return v.Hides() && v.due(v.h.ExpireAt(field)) }

// Due counts the fields that are past their expiry.
func (v HashView) Due() (n int) {
	if !v.Hides() {
		return 0
	}
	if v.h.fields != nil {
		return v.h.times.order.before(v.now)
	}
	for _, at := range v.h.times.packed {
		if v.due(at) {
			n++
		}
	}
	return n
}

// EachDue calls fn with fields that are past their expiry until it returns false. The names may be kept.
func (v HashView) EachDue(fn func(field []byte) bool) {
	switch {
	case !v.Hides():
	case v.h.fields != nil:
		eachOrdered(&v.h.times.order.ordered, func(d deadline, _ *struct{}) bool { return v.due(d.at) && fn(d.r.keyBytes()) })
	default:
		v.h.EachWithExpiry(func(field, _ []byte, at int64) bool { return !v.due(at) || fn(bytes.Clone(field)) })
	}
}

// Len is the number of fields.
func (v HashView) Len() int {
	if v.h == nil {
		return 0
	}
	return v.h.Len() - v.Due()
}

// Get returns the value of field.
func (v HashView) Get(field []byte) ([]byte, bool) {
	if v.h == nil || v.IsDue(field) {
		return nil, false
	}
	return v.h.Get(field)
}

// Each calls fn with every field until it returns false.
func (v HashView) Each(fn func(field, value []byte) bool) {
	if v.Hides() {
		v.h.EachWithExpiry(func(field, value []byte, at int64) bool { return v.due(at) || fn(field, value) })
	} else if v.h != nil {
		v.h.Each(fn)
	}
}

// RandomRepeat calls fn with n fields picked independently.
func (v HashView) RandomRepeat(rng *rand.Rand, n int, fn func(field, value []byte) bool) {
	if !v.Hides() {
		v.h.RandomRepeat(rng, n, fn)
		return
	}
	if v.drawsFaster(n) {
		for ; n > 0; n-- {
			if r := v.draw(rng); !fn(r.keyBytes(), r.str()) {
				return
			}
		}
		return
	}
	var live [][2][]byte
	v.Each(func(field, value []byte) bool {
		live = append(live, [2][]byte{field, value})
		return true
	})
	for ; n > 0 && len(live) > 0; n-- {
		if pair := live[rng.IntN(len(live))]; !fn(pair[0], pair[1]) {
			return
		}
	}
}

// RandomDistinct calls fn with n different fields.
func (v HashView) RandomDistinct(rng *rand.Rand, n int, fn func(field, value []byte) bool) {
	switch {
	case !v.Hides():
		v.h.RandomDistinct(rng, n, fn)
	case v.drawsFaster(n):
		for seen := map[*header]bool{}; len(seen) < n; {
			r := v.draw(rng)
			if !seen[r] && !fn(r.keyBytes(), r.str()) {
				return
			}
			seen[r] = true
		}
	default:
		draw := newSelection(rng, n, v.Len())
		v.Each(func(field, value []byte) bool { return (!draw.take() || fn(field, value)) && draw.need > 0 })
	}
}

// drawsFaster tells whether n draws beat one pass over all fields. Both grow alike with those that are due.
func (v HashView) drawsFaster(n int) bool {
	const passPerDraw = 16 // records that a pass reads in the time of one try
	return v.h.fields != nil && n <= v.Len()/passPerDraw
}

// draw picks a record of the table form that is not due. There must be one.
func (v HashView) draw(rng *rand.Rand) *header {
	for {
		if r := v.h.fields.random(rng); !v.due(r.expireAt()) {
			return r
		}
	}
}
