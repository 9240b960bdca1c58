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
type CursorFormat struct {
	tag    uint64
	bySlot bool
}

const (
	cursorTags     = 1 << 13
	tableTagBase   = 1 << 11 // keeps cursors above those of versions without tags
	tablePointBits = 33
	slotPointBits  = 39
	oneSlot        = 1 << (slotPointBits - 1)
)

// ElementCursors is the format for Scan of hashes, sets and sorted sets.
func (ks *Keyspace) ElementCursors() CursorFormat {
	return CursorFormat{tag: tableTagBase + ks.cfg.HashSeed.Fingerprint()%cursorTags}
}

// KeyCursors is the format for DB.Scan.
func (ks *Keyspace) KeyCursors() CursorFormat {
	if !ks.bySlot {
		return ks.ElementCursors()
	}
	return CursorFormat{tag: cursorTags + ks.cfg.HashSeed.Fingerprint()%cursorTags, bySlot: true}
}

// Encode returns the client's cursor for a point. In a huge table not every point has one, and the
// scan must continue to the next that does.
func (f CursorFormat) Encode(point uint64) (cursor uint64, ok bool) {
	switch {
	case point == 0:
		return 0, true
	case !f.bySlot:
		return f.tag<<tablePointBits | bits.Reverse64(point)>>(64-tablePointBits), point < 1<<tablePointBits
	}
	cursor = f.tag << slotPointBits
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
	case f.bySlot && cursor>>slotPointBits == f.tag:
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
