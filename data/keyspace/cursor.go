package keyspace

import (
	"math/bits"

	"github.com/redoubtdb/redoubt/internal/slot"
)

// CursorFormat converts between the cursors of this package, here called points, and those that clients get.
// A point is meaningful only with the same hash seed and the same kind of tables, so a client's cursor names both.
//
// For one table, from the highest bit down:
//
//	14 bits  tag of the seed, plus tableTagBase
//	33 bits  point, reversed
//
// That has at most 14 digits, which Lua's tostring keeps. Versions without tags read only as many low bits as
// their table needs. For tables of up to 65,536 buckets those are zero, so these versions restart the scan.
//
// For tables by slot:
//
//	 1 bit   set
//	13 bits  tag of the seed
//	 1 bit   set if only one slot is being scanned
//	24 bits  point in that slot's table; or 10 bits of it, and the number of further slots
//	14 bits  first slot
//
// That is below 2^53, so it survives in the floating-point numbers of JavaScript and Lua.
//
// Each has a short form with a smaller tag, for clients that expect the small cursors of a standalone Redis. For
// one table, it fits in a signed 32-bit integer. A point of more than 24 bits keeps the long form.
//
//	 7 bits  tag of the seed, not zero
//	24 bits  point
//
// For tables by slot, one of 148 tags replaces the highest 14 bits, which leaves at most 14 digits.
type CursorFormat struct {
	tag, shortTag uint64
	bySlot        bool
	short         bool // Encode uses the short form; Decode reads both in any case
}

const (
	cursorTags     = 1 << 13
	tableTagBase   = 1 << 11 // keeps cursors above those of versions without tags
	tablePointBits = 33
	slotPointBits  = 39
	oneSlot        = 1 << (slotPointBits - 1)

	shortPointBits   = 24
	shortTableTags   = 1<<(31-shortPointBits) - 1
	shortSlotTagBase = tableTagBase >> (slotPointBits - tablePointBits)
	shortSlotTags    = 148
)

// ElementCursors is the format for Scan of hashes, sets and sorted sets.
func (ks *Keyspace) ElementCursors() CursorFormat {
	seed := ks.cfg.HashSeed.Fingerprint()
	return CursorFormat{tag: tableTagBase + seed%cursorTags, shortTag: 1 + seed%shortTableTags}
}

// KeyCursors is the format for DB.Scan.
func (ks *Keyspace) KeyCursors() CursorFormat {
	table, seed := ks.ElementCursors(), ks.cfg.HashSeed.Fingerprint()
	if !ks.bySlot {
		return table
	}
	f := CursorFormat{tag: cursorTags + seed%cursorTags, shortTag: shortSlotTagBase + seed%shortSlotTags, bySlot: true}
	if f.shortTag >= table.tag>>(slotPointBits-tablePointBits) {
		f.shortTag++ // skip the long cursors of a node that has the same seed and one table
	}
	return f
}

// Short returns the format that encodes the short form.
func (f CursorFormat) Short() CursorFormat {
	f.short = true
	return f
}

// Encode returns the client's cursor for a point. In a huge table not every point has one, and the
// scan must continue to the next that does.
func (f CursorFormat) Encode(point uint64) (cursor uint64, ok bool) {
	switch {
	case point == 0:
		return 0, true
	case !f.bySlot && f.short && point < 1<<shortPointBits:
		return f.shortTag<<shortPointBits | point, true
	case !f.bySlot:
		return f.tag<<tablePointBits | bits.Reverse64(point)>>(64-tablePointBits), point < 1<<tablePointBits
	}
	if cursor = f.tag << slotPointBits; f.short {
		cursor = f.shortTag << slotPointBits
	}
	if first, rest := SplitSlotCursor(point); rest%slot.Count == 0 {
		cursor, point = cursor|oneSlot, rest|uint64(first)
	}
	return cursor | point, point < oneSlot
}

// Decode is the inverse of Encode. For a cursor of another format it returns the start, and false.
func (f CursorFormat) Decode(cursor uint64) (point uint64, ok bool) {
	switch {
	case !f.bySlot && cursor>>tablePointBits == f.tag:
		return bits.Reverse64(cursor << (64 - tablePointBits)), true
	case !f.bySlot && cursor>>shortPointBits == f.shortTag:
		return cursor % (1 << shortPointBits), true
	case f.bySlot && (cursor>>slotPointBits == f.tag || cursor>>slotPointBits == f.shortTag):
		if point = cursor % oneSlot; cursor&oneSlot != 0 {
			first, at := SplitSlotCursor(point)
			point = JoinSlotCursor(first, at<<slotBits)
		}
		return point, true
	}
	return 0, cursor == 0
}

// SplitSlotCursor divides a cursor of DB.ScanSlots into the first unfinished slot and the rest, which depends
// on the hash seed. A rest of zero is the start of that slot.
func SplitSlotCursor(cursor uint64) (first int, rest uint64) {
	return int(cursor % slot.Count), cursor >> slotBits
}

// JoinSlotCursor is the inverse of SplitSlotCursor.
func JoinSlotCursor(first int, rest uint64) uint64 { return rest<<slotBits | uint64(first) }
