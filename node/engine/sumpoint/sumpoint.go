// Package sumpoint starts a checksum of an engine's data exactly after an agreed entry of the log.
//
// The engine calls Point.Check before anything changes its data. Its lock guards everything here.
package sumpoint

import (
	"errors"

	"github.com/redoubtdb/redoubt/data/keyspace"
)

// Reasons why a Sum is void, besides those of keyspace.Checksum.
var (
	ErrMissed   = errors.New("the data was already past the entry")
	ErrReplaced = errors.New("the node loaded its data again")
	ErrOffLog   = errors.New("the data is not at a position of the log")
)

// Data is an engine between two units.
type Data struct {
	Keyspace func() *keyspace.Keyspace
	// AuditIndexes is keyspace.Audit.Derived.
	AuditIndexes func(db int, ref keyspace.Ref) (consistent bool, work int)
	// Position is the entry of the last unit. ok is false if the data is loading, or has changes that the log lacks.
	Position func() (epoch int64, seq uint64, ok bool)
	// EndEntry keeps a primary from adding further units to that entry.
	EndEntry func()
}

// Point has at most one Sum.
type Point struct {
	Data Data
	// LedUpTo is the last entry of the last finished term in which this copy of the data was a primary's; 0: it never was.
	LedUpTo uint64

	sum     *Sum
	waiting bool // sum has neither begun nor ended
	torn    bool // an entry was applied in part
}

// Sum is a checksum that waits for its entry, runs, or has ended.
type Sum struct {
	Checksum *keyspace.Checksum // nil until the entry is reached
	Epoch    int64              // of the entry

	seq   uint64
	tally keyspace.Tally
	err   error
}

// Err returns why the Sum is void, or nil. Its Checksum must not be used then.
func (s *Sum) Err() error {
	if s.err == nil && s.Checksum != nil {
		return s.Checksum.Void()
	}
	return s.err
}

// Await arranges a checksum after entry seq. The caller must call End before the next Await.
func (p *Point) Await(seq uint64, tally keyspace.Tally) *Sum {
	p.sum, p.waiting = &Sum{seq: seq, tally: tally}, true
	return p.sum
}

// Check starts the awaited checksum if the data is at its entry.
func (p *Point) Check() {
	if p.waiting {
		p.check()
	}
}

func (p *Point) check() {
	switch epoch, seq, ok := p.Data.Position(); {
	case !ok || p.torn:
		p.End(ErrOffLog)
	case seq > p.sum.seq:
		p.End(ErrMissed)
	case seq == p.sum.seq:
		p.Data.EndEntry()
		ks := p.Data.Keyspace()
		ks.Reclaim()
		p.sum.Checksum, p.sum.Epoch, p.waiting = ks.BeginTally(p.sum.tally), epoch, false
	}
}

// End closes the Sum, if there is one, and gives it an error, which may be nil.
func (p *Point) End(why error) {
	if s := p.sum; s != nil {
		if s.err = why; s.Checksum != nil {
			s.Checksum.Close()
		}
	}
	p.sum, p.waiting = nil, false
}

// Tear notes that an entry could be applied only in part.
func (p *Point) Tear() {
	p.End(ErrOffLog)
	p.torn = true
}

// Reset precedes the replacement of the data.
func (p *Point) Reset() {
	p.End(ErrReplaced)
	p.LedUpTo, p.torn = 0, false
}
