package slot

import (
	"encoding/json"
	"fmt"
	"math"
)

// Claim states that a shard owns slots in a generation, which is at least 1. Its JSON form is stored.
type Claim struct {
	Slots      Set    `json:"slots"`
	Shard      int    `json:"shard"`
	Generation uint32 `json:"generation"`
}

// Map is the newest known claim on each slot. The zero value knows of none. Its JSON form, which is
// stored, is the list of its claims.
type Map struct {
	shard      [Count]uint16
	generation [Count]uint32
}

// Owner returns the shard that owns a slot, and false if none is known.
func (m *Map) Owner(slot int) (shard int, known bool) {
	return int(m.shard[slot]), m.generation[slot] > 0
}

// Generation returns the generation of a slot, and 0 if no owner is known.
func (m *Map) Generation(slot int) uint32 { return m.generation[slot] }

// Owned returns the slots of a shard.
func (m *Map) Owned(shard int) (s Set) {
	for slot := range Count {
		if owner, known := m.Owner(slot); known && owner == shard {
			s.Add(slot)
		}
	}
	return s
}

// Learn records a claim for each of its slots that has a lower generation so far.
func (m *Map) Learn(c Claim) {
	for slot := range c.Slots.Slots() {
		if c.Generation > m.generation[slot] {
			m.shard[slot], m.generation[slot] = uint16(c.Shard), c.Generation
		}
	}
}

// Merge learns all that another map knows.
func (m *Map) Merge(other *Map) {
	for slot, generation := range &other.generation {
		if generation > m.generation[slot] {
			m.shard[slot], m.generation[slot] = other.shard[slot], generation
		}
	}
}

// Claims returns one claim for each pair of shard and generation, ordered by their first slots.
func (m *Map) Claims() []Claim {
	type pair struct {
		shard      uint16
		generation uint32
	}
	claims, index := []Claim{}, map[pair]int{}
	for slot, generation := range &m.generation {
		if generation == 0 {
			continue
		}
		p := pair{m.shard[slot], generation}
		i, seen := index[p]
		if !seen {
			i, index[p] = len(claims), len(claims)
			claims = append(claims, Claim{Shard: int(p.shard), Generation: generation})
		}
		claims[i].Slots.Add(slot)
	}
	return claims
}

// MarshalJSON implements json.Marshaler.
func (m *Map) MarshalJSON() ([]byte, error) { return json.Marshal(m.Claims()) }

// UnmarshalJSON implements json.Unmarshaler.
func (m *Map) UnmarshalJSON(text []byte) error {
	var claims []Claim
	if err := json.Unmarshal(text, &claims); err != nil {
		return err
	}
	*m = Map{}
	for _, c := range claims {
		if c.Shard < 0 || c.Shard > math.MaxUint16 || c.Generation == 0 {
			return fmt.Errorf("invalid claim on slots %s: shard %d, generation %d", c.Slots, c.Shard, c.Generation)
		}
		m.Learn(c)
	}
	return nil
}
