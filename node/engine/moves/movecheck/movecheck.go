// Package movecheck computes a primary's checksums for the comparison of moving slots. Package migration
// decides when a round of that comparison opens, and what follows from the checksums.
//
// The checksum of the values is that of the keys in memory at the mark, and takes many bounded steps. The checksum of
// the effects covers each later effect on the slots, in order, and the type, length and expiry of its keys at the end of
// its unit. It is always up to date, so the fence waits for no hashing. Nodes of different versions compare both, so they must never change.
//
// The engine's lock guards everything in this package.
package movecheck

import (
	"encoding/binary"
	"slices"
	"strconv"

	"github.com/cespare/xxhash/v2"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/wal"
)

const (
	// stepWork bounds one Step to a fraction of a millisecond.
	stepWork = 256 << 10
	// maxHashed is how much of a string the checksum of the effects covers, besides its length. The log's own checksum covers the rest.
	maxHashed = 4 << 10
)

// Rounds are the open rounds of a primary. The zero value has none.
type Rounds struct{ open []*Round }

// Follow opens and closes rounds as a new version of the shard's state says. It is called in the unit that logs that state.
func (rs *Rounds) Follow(st *migration.State, ks *keyspace.Keyspace, table *command.Table) {
	rs.open = slices.DeleteFunc(rs.open, func(r *Round) bool {
		m := st.Find(r.move)
		over := m == nil || m.Comparison.Round != r.result.Round || m.Phase != r.move.Phase
		if over {
			r.closeValues()
		}
		return over
	})
	for i := range st.Moves() {
		if m := &st.Moves()[i]; st.Opens(m) {
			r := &Round{move: m, ks: ks, table: table, result: m.Comparison}
			if rs.open = append(rs.open, r); m.Source == st.Shard() {
				r.Mark(m.Comparison.Peer)
			}
		}
	}
}

// Close closes all rounds, before the term ends or the keyspace is replaced.
func (rs *Rounds) Close() {
	for _, r := range rs.open {
		r.closeValues()
	}
	rs.open = nil
}

// Of returns the open round of a move, or nil.
func (rs *Rounds) Of(m *migration.Move) *Round {
	for _, r := range rs.open {
		if r.move.Is(m) {
			return r
		}
	}
	return nil
}

// Executed adds a unit that this shard has just executed, other than for a move, to all rounds.
func (rs *Rounds) Executed(unit *wal.Unit) {
	if len(rs.open) > 0 {
		rs.executed(unit)
	}
}

func (rs *Rounds) executed(unit *wal.Unit) {
	if unit.Origin.Cause == wal.ByMigration {
		return
	}
	effects := unit.Effects()
	for _, r := range rs.open {
		r.Applied(effects)
	}
}

// Step continues a checksum of values. It reports whether there was one, and whether it is complete now.
func (rs *Rounds) Step() (worked, completed bool) {
	for _, r := range rs.open {
		if r.values == nil {
			continue
		}
		sum, done := r.values.Step(stepWork)
		if done {
			r.result.Values = strconv.FormatUint(sum, 16)
			r.closeValues()
		}
		return true, done
	}
	return false, false
}

// Round is this primary's part in the comparison of one move. The methods of a nil Round do nothing.
type Round struct {
	move  *migration.Move // as of the opening
	ks    *keyspace.Keyspace
	table *command.Table

	result  migration.Comparison
	values  *keyspace.Checksum // nil before the mark, and once it is complete
	effects *xxhash.Digest     // nil before the mark
	keys    []command.KeyPos   // scratch
}

// Mark starts both checksums from the present state of the keys, for a round of the other shard.
func (r *Round) Mark(peer uint64) {
	if r != nil {
		r.closeValues()
		r.result.Peer, r.result.Values = peer, ""
		r.values, r.effects = r.ks.BeginChecksum(r.move.Slots), xxhash.New()
	}
}

func (r *Round) closeValues() {
	if r.values != nil {
		r.values.Close()
		r.values = nil
	}
}

// Result returns the checksums so far, as migration.Keys does.
func (r *Round) Result() (_ migration.Comparison, open bool) {
	if r == nil {
		return migration.Comparison{}, false
	}
	if r.effects != nil {
		r.result.Effects = strconv.FormatUint(r.effects.Sum64(), 16)
	}
	return r.result, true
}

// Applied adds the effects of one unit of the source, once all of them are applied. It ignores those on other slots.
func (r *Round) Applied(effects []wal.Effect) {
	if r == nil || r.effects == nil {
		return
	}
	for _, f := range effects {
		cmd, err := r.table.Lookup(f.Args)
		if err != nil || len(cmd.KeySpecs) == 0 {
			continue
		}
		r.keys, _ = cmd.AppendKeys(r.keys[:0], f.Args) // an effect is well formed
		moving := false
		for _, k := range r.keys {
			if key := f.Args[k.Index]; r.move.Slots.Has(slot.Of(key)) {
				moving = true
				r.addKey(f.DB, key)
			}
		}
		// The target applies only a part of a separable effect, and its keys show all that it does.
		if moving && command.SeparableBy(f.Args) == 0 {
			r.addStrings(f.Args...)
		}
	}
}

func (r *Round) addKey(db int, key []byte) {
	r.addNumbers(int64(db))
	r.addStrings(key)
	ref, found := r.ks.DB(db).Lookup(key)
	if !found {
		return
	}
	r.addNumbers(int64(ref.Type()), ref.ExpireAt())
	if o := ref.Object(); o != nil {
		r.addNumbers(int64(o.Len()))
	} else {
		r.addStrings(ref.Str())
	}
}

func (r *Round) addNumbers(numbers ...int64) {
	var b [8]byte
	for _, n := range numbers {
		binary.LittleEndian.PutUint64(b[:], uint64(n))
		_, _ = r.effects.Write(b[:]) // never fails
	}
}

func (r *Round) addStrings(strings ...[]byte) {
	for _, s := range strings {
		r.addNumbers(int64(len(s)))
		_, _ = r.effects.Write(s[:min(len(s), maxHashed)])
	}
}
