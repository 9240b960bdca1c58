package changes

import (
	"bytes"
	"cmp"
	"encoding/json"
	"math"
	"slices"
	"strconv"

	"github.com/redoubtdb/redoubt/node/keyspace"
)

// Value is what a key holds after a change.
type Value struct {
	DB        int             `json:"db"`
	Key       Bytes           `json:"key"`
	Type      string          `json:"type"` // as TYPE says; "none": the key is gone
	Value     json.RawMessage `json:"value,omitempty"`
	TooLarge  bool            `json:"too_large,omitempty"`  // Value is left out
	ExpiresAt int64           `json:"expires_at,omitempty"` // Unix milliseconds
	// FieldsExpireAt has the fields of a hash that expire, like Value, with Unix milliseconds.
	FieldsExpireAt json.RawMessage `json:"fields_expire_at,omitempty"`
	// Effect is the number of the change's last effect on the key.
	Effect int `json:"-"`
}

// fill looks the key up. One whose time has come is there until the log deletes it.
func (v *Value) fill(ks *keyspace.Keyspace, most int64) {
	ref, ok := ks.DB(v.DB).Lookup(v.Key)
	if !ok {
		v.Type = "none"
		return
	}
	v.Type, v.ExpiresAt = ref.Type().String(), max(ref.ExpireAt(), 0)
	if v.TooLarge = ref.MemoryUsed() > most; !v.TooLarge {
		v.Value, v.FieldsExpireAt = JSON(content(ref)), expiriesJSON(fieldExpiries(ref))
	}
}

func content(ref keyspace.Ref) any {
	switch ref.Type() {
	case keyspace.TypeString:
		return Bytes(ref.Str())
	case keyspace.TypeHash:
		return object(fields(ref.Hash()))
	case keyspace.TypeZSet:
		var pairs [][2]any
		ref.ZSet().Each(func(member []byte, score float64) bool {
			pairs = append(pairs, scored(clone(member), score))
			return true
		})
		return pairs
	case keyspace.TypeStream:
		return entries(ref.Stream(), keyspace.StreamID{})
	}
	return elements(ref)
}

// scored is a member of a sorted set with its score. JSON has no number for infinity.
func scored(member Bytes, score float64) [2]any {
	if math.IsInf(score, 0) {
		return [2]any{member, scoreText(score)}
	}
	return [2]any{member, score}
}

var maxStreamID = keyspace.StreamID{MS: math.MaxUint64, Seq: math.MaxUint64}

// entries lists a stream's entries from an ID on.
func entries(s *keyspace.Stream, from keyspace.StreamID) [][2]any {
	all := [][2]any{}
	s.Range(from, maxStreamID, func(e *keyspace.StreamEntry) bool {
		var flat []Bytes
		e.Each(func(field, value []byte) { flat = append(flat, clone(field), clone(value)) })
		all = append(all, [2]any{e.ID.String(), flat})
		return true
	})
	return all
}

// elements are the arguments that make a list, set, hash or sorted set, in an order that is the same in any process.
func elements(ref keyspace.Ref) (all []Bytes) {
	switch ref.Type() {
	case keyspace.TypeList:
		it := ref.List().Iterate(true)
		for element, ok := it.Next(); ok; element, ok = it.Next() {
			all = append(all, clone(element))
		}
	case keyspace.TypeSet:
		ref.Set().Each(func(member []byte) bool {
			all = append(all, clone(member))
			return true
		})
		slices.SortFunc(all, func(a, b Bytes) int { return bytes.Compare(a, b) })
	case keyspace.TypeHash:
		for _, pair := range fields(ref.Hash()) {
			all = append(all, pair[:]...)
		}
	case keyspace.TypeZSet:
		ref.ZSet().Each(func(member []byte, score float64) bool {
			all = append(all, scoreText(score), clone(member))
			return true
		})
	}
	return all
}

func fields(h *keyspace.Hash) (pairs [][2]Bytes) {
	h.Each(func(field, value []byte) bool {
		pairs = append(pairs, [2]Bytes{clone(field), clone(value)})
		return true
	})
	slices.SortFunc(pairs, func(a, b [2]Bytes) int { return bytes.Compare(a[0], b[0]) })
	return pairs
}

type fieldExpiry struct {
	name Bytes
	at   int64
}

// fieldExpiries lists the fields of a hash that expire, by time and name.
func fieldExpiries(ref keyspace.Ref) (all []fieldExpiry) {
	if h := ref.Hash(); h != nil && h.Expiring() > 0 {
		h.EachWithExpiry(func(field, _ []byte, at int64) bool {
			if at != keyspace.NoExpire {
				all = append(all, fieldExpiry{clone(field), at})
			}
			return true
		})
	}
	slices.SortFunc(all, func(a, b fieldExpiry) int { return cmp.Or(cmp.Compare(a.at, b.at), bytes.Compare(a.name, b.name)) })
	return all
}

// expiriesJSON encodes expiries in the same form as object does values. It returns nil if there are none.
func expiriesJSON(all []fieldExpiry) json.RawMessage {
	if len(all) == 0 {
		return nil
	}
	byName, pairs := map[string]int64{}, [][2]any{}
	for _, f := range all {
		if pairs = append(pairs, [2]any{f.name, f.at}); f.name.IsText() {
			byName[string(f.name)] = f.at
		}
	}
	if len(byName) < len(all) {
		return JSON(pairs)
	}
	return JSON(byName)
}

// object leaves pairs as they are if a field can be no name in JSON.
func object(pairs [][2]Bytes) any {
	byName := make(map[string]Bytes, len(pairs))
	for _, pair := range pairs {
		if !pair[0].IsText() {
			return pairs
		}
		byName[string(pair[0])] = pair[1]
	}
	return byName
}

func scoreText(score float64) Bytes {
	return bytes.ToLower(strconv.AppendFloat(nil, score, 'g', -1, 64))
}

func clone(b []byte) Bytes { return bytes.Clone(b) }
