package keyspace

import "github.com/redoubtdb/redoubt/internal/slot"

// earlySlots has the earlyCells of each hash slot. Every lookup of a key consults it, so it is not a map.
type earlySlots [slot.Count / slotPage]*[slotPage]*earlyCells

const slotPage = 128

// of returns nil if nothing in the slot was read out of turn.
func (e *earlySlots) of(at int) *earlyCells {
	if page := e[uint(at)/slotPage]; page != nil {
		return page[uint(at)%slotPage]
	}
	return nil
}

func (e *earlySlots) set(at int, cells *earlyCells) {
	page := &e[at/slotPage]
	if *page == nil {
		*page = new([slotPage]*earlyCells)
	}
	(*page)[at%slotPage] = cells
}

// earlyCells records which records of a table were read out of turn, in less than a byte for each record of the table.
// It divides the hashes into cells of less than one record on average, and a cell is always read whole. The top bits
// of a hash are part of its cell's number, so the tags of a bucket show which records can be in it.
type earlyCells struct {
	mask  uint64     // the low bits that are part of a cell's number
	pages [][]uint16 // for each value of those bits, a bit for each value of the top four
}

const (
	cellPage     = 2048
	cellTopShift = 60
)

func newEarlyCells(mask uint64) *earlyCells {
	return &earlyCells{mask: mask, pages: make([][]uint16, mask/cellPage+1)}
}

// has reports whether the cell of a hash was read. e may be nil.
func (e *earlyCells) has(hash uint64) bool {
	return e.word(hash)&(1<<(hash>>cellTopShift)) != 0
}

// word returns the bits of the cells that share the low bits of a hash.
func (e *earlyCells) word(hash uint64) uint16 {
	if e != nil {
		low := hash & e.mask
		if page := e.pages[low/cellPage]; page != nil {
			return page[low%cellPage]
		}
	}
	return 0
}

// read marks the cell of a hash, and calls fn with each of its records and that record's hash.
func (e *earlyCells) read(t *table, hash uint64, hashOf func([]byte) uint64, fn func(*header, uint64)) {
	low, top := hash&e.mask, hash>>cellTopShift
	page := &e.pages[low/cellPage]
	if *page == nil {
		*page = make([]uint16, min(e.mask+1, cellPage))
	}
	if (*page)[low%cellPage] |= 1 << top; t.count == 0 {
		return
	}
	for i := low; i == low || i < t.n; i += e.mask + 1 { // several buckets if the table has grown
		for b := t.bucketOf(i); b != nil; b = b.next() {
			for j := range b.used() {
				if b.tag(j)>>3 != tagOf(hash)>>3 {
					continue
				}
				if its := hashOf(b.slots[j].keyBytes()); its&e.mask == low {
					fn(b.slots[j], its)
				}
			}
		}
	}
}

// noteEarly records an element without a hash that was read out of turn.
func noteEarly[K comparable](c *Checksum, early map[K]struct{}, k K) {
	const entrySize = 32
	before := len(early)
	early[k] = struct{}{}
	c.retained += entrySize * int64(len(early)-before)
}
