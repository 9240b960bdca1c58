package keyspace

import (
	"errors"
	"math"

	"github.com/cespare/xxhash/v2"

	"github.com/redoubtdb/redoubt/internal/slot"
)

// TallyVersion must change with anything that changes the sums of a Tally. Nodes compare only those of one version.
const TallyVersion = 1

// A Tally returns the sum to which a key is added. It is called once for each key, and must not keep the name.
type Tally func(db int, name []byte) *uint64

// The numbers that a Tally gets in place of a database.
const (
	TallyLibrary = -1 - iota
	TallyIndex
	TallyAlias
)

// Reasons why a Checksum is void.
var (
	errFlushed   = errors.New("a database was flushed")
	errDivided   = errors.New("the keys were divided by hash slot")
	errLongPause = errors.New("clients would have had to wait for all of a large value to be read")
)

// BeginTally starts a Checksum of all keys, libraries and index definitions, whose results go to a Tally.
// They count only if Step has completed and Void returns nil.
func (ks *Keyspace) BeginTally(tally Tally) *Checksum {
	c := &Checksum{ks: ks, tally: tally}
	c.readKeys(slot.All())
	c.addDefinitions(ks)
	return c
}

func (c *Checksum) addDefinitions(ks *Keyspace) {
	add := func(kind int, name string, parts ...string) {
		v := valueSum{c: c, sum: c.tally(kind, stringBytes(name))}
		h := v.extend(uint64(kind), stringBytes(name))
		for _, p := range parts {
			h = v.extend(h, stringBytes(p))
		}
		*v.sum += h
	}
	for name, code := range ks.libraries.All() {
		add(TallyLibrary, name, code)
	}
	for name, d := range ks.indexes.definitions {
		add(TallyIndex, name, d.Args...)
	}
	for alias, name := range ks.indexes.aliases {
		add(TallyAlias, alias, name)
	}
}

// Void returns why the result is meaningless, or nil.
func (c *Checksum) Void() error { return c.void }

// Progress returns how many keys have been reached, of how many, and the memory of the largest one.
func (c *Checksum) Progress() (keys, total int, largest int64) { return c.added, c.total, c.largest }

// Backlog estimates the memory that is held for values that were reached and are not yet read. Steps read those first.
func (c *Checksum) Backlog() int64 {
	const readerSize = 256
	return c.retained + c.unhashed + readerSize*int64(len(c.values))
}

// voidChecksums precedes a change of the store that its readers cannot follow.
func (s *store) voidChecksums(why error) {
	for _, r := range s.readers {
		r.c.void, r.unread = why, nil
	}
}

// longRead is the work that takes up to a millisecond.
const longRead = 1 << 20

// yields voids a tally that would otherwise cause a large value to be read in one step, and reports whether it has.
func (c *Checksum) yields(b *box) bool {
	if c.tally == nil || b.size < longRead {
		return false
	}
	c.void = errLongPause
	return true
}

// Tallier is BeginTally for keys that are never in memory together.
type Tallier struct {
	c Checksum
	// The value whose pieces are being added.
	value valueSum
	text  *xxhash.Digest
}

// NewTallier adds the libraries and index definitions of state to a Tally.
func NewTallier(state *Keyspace, tally Tally) *Tallier {
	t := &Tallier{c: Checksum{tally: tally}}
	t.c.addDefinitions(state)
	t.finish()
	return t
}

func (t *Tallier) finish() {
	t.c.work = 0
	t.c.Step(math.MaxInt)
}
