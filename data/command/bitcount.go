package command

import (
	"math/bits"

	"github.com/redoubtdb/redoubt/data/bitmap"
)

func cmdBitCount(c *Ctx) {
	start, end, unit, ok := int64(0), int64(-1), int64(8), true
	switch len(c.Args) {
	case 2:
	case 3, 4, 5:
		if start, ok = c.Int(2); !ok {
			return
		}
		// Redis requires an end after a start, but Valkey does not.
		if len(c.Args) > 3 {
			end, ok = c.Int(3)
		}
		if !ok {
			return
		}
		if unit, ok = c.bitUnit(4); !ok {
			return
		}
	default:
		c.SyntaxError()
		return
	}
	switch s, found, ok := c.readString(c.Args[1]); {
	case !ok:
	case !found, start < 0 && end < 0 && start > end:
		c.Out.Int(0)
	default:
		from, to := bitRange(start, end, unit, len(s))
		c.Out.Int(countBits(s, from, to))
	}
}

func cmdBitPos(c *Ctx) {
	bit, ok := c.Int(2)
	if !ok {
		return
	}
	if bit != 0 && bit != 1 {
		c.Error("ERR The bit argument must be 1 or 0.")
		return
	}
	if len(c.Args) > 6 {
		c.SyntaxError()
		return
	}
	start, end, unit := int64(0), int64(-1), int64(8)
	if len(c.Args) > 3 {
		if start, ok = c.Int(3); !ok {
			return
		}
		if unit, ok = c.bitUnit(5); !ok {
			return
		}
	}
	endGiven := len(c.Args) > 4
	if endGiven {
		if end, ok = c.Int(4); !ok {
			return
		}
	}
	s, found, ok := c.readString(c.Args[1])
	if !ok {
		return
	}
	if !found {
		c.Out.Int(-bit)
		return
	}
	from, to := bitRange(start, end, unit, len(s))
	at := findBit(s, bit == 1, from, to)
	if at < 0 && bit == 0 && !endGiven && from < to {
		at = to // what follows the string counts as clear unless it was left out by name
	}
	c.Out.Int(at)
}

// bitUnit is how many bits a unit of the range has by argument i: BYTE, also where
// the request ends before it, or BIT. Otherwise a syntax error has been answered.
func (c *Ctx) bitUnit(i int) (int64, bool) {
	switch {
	case i >= len(c.Args), EqualFold(c.Args[i], "BYTE"):
		return 8, true
	case EqualFold(c.Args[i], "BIT"):
		return 1, true
	}
	c.SyntaxError()
	return 0, false
}

// bitRange turns an inclusive range of units, which counts from the end of a string
// of size bytes where negative, into the bits from and up to, but without, to.
// The range is empty when from >= to.
func bitRange(start, end, unit int64, size int) (from, to int64) {
	total := int64(size) * 8 / unit
	if start < 0 {
		start = max(0, start+total)
	}
	if end < 0 {
		end = max(0, end+total)
	}
	end = min(end, total-1)
	if start > end {
		return 0, 0
	}
	return start * unit, (end + 1) * unit
}

// countBits counts the bits of s that are set from from up to, but without, to.
func countBits(s []byte, from, to int64) int64 {
	if from >= to {
		return 0
	}
	first, last := from>>3, (to-1)>>3
	n := int64(0)
	// The bits of the outer bytes that are out of the range.
	n -= int64(bits.OnesCount8(s[first] &^ (0xff >> (from & 7))))
	n -= int64(bits.OnesCount8(s[last] &^ (0xff << (7 - (to-1)&7))))
	return n + bitmap.Count(s[first:last+1])
}

// findBit returns the place of the first bit of s that is set, or clear, from from up
// to, but without, to; -1 when there is none.
func findBit(s []byte, set bool, from, to int64) int64 {
	if from >= to {
		return -1
	}
	var flip byte
	if !set {
		flip = 0xff
	}
	i, end := from>>3, (to+7)>>3
	b := (s[i] ^ flip) & (0xff >> (from & 7)) // without the bits before the range
	if b == 0 {
		if i += 1 + int64(bitmap.Run(s[i+1:end], flip)); i == end {
			return -1
		}
		b = s[i] ^ flip
	}
	at := i*8 + int64(bits.LeadingZeros8(b))
	if at >= to {
		return -1
	}
	return at
}
