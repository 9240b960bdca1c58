package changes

import (
	"bytes"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/keyspace"
)

// Patch overwrites bytes of a string, starting at an offset.
type Patch struct {
	At    int   `json:"at"`
	Bytes Bytes `json:"bytes"`
}

// byteRange is the bytes from start up to, but not including, end.
type byteRange struct{ start, end int }

// stringDiff is the diff of an effect that changes a string in place. A missing key counts as an empty string, because
// one SETBIT can create 512 MiB of zeros.
func stringDiff(name string, args [][]byte, before []byte) diff {
	var written []byteRange
	var old []byte
	switch name {
	case "append":
		written = []byteRange{{len(before), len(before) + len(args[2])}}
	case "setrange":
		written = []byteRange{{number(args[2]), number(args[2]) + len(args[3])}}
	case "setbit":
		written = []byteRange{bits(number(args[2]), 1)}
	case "bitfield":
		written = bitfieldWrites(args[2:])
	default: // a HyperLogLog, which is small enough to compare
		old = bytes.Clone(before)
	}
	return func(e *Edit, after keyspace.Ref) bool {
		text := after.Str()
		if written == nil {
			written = differences(old, text)
		}
		for _, r := range written {
			if r.end = min(r.end, len(text)); r.start < r.end {
				e.Patches = append(e.Patches, Patch{r.start, clone(text[r.start:r.end])})
			}
		}
		return true
	}
}

func bits(offset, width int) byteRange { return byteRange{offset / 8, (offset + width + 7) / 8} }

// bitfieldWrites finds the operations "SET type offset value" and "INCRBY type offset value".
func bitfieldWrites(ops [][]byte) (written []byteRange) {
	for i := 0; i+3 < len(ops); i++ {
		if command.EqualFold(ops[i], "SET") || command.EqualFold(ops[i], "INCRBY") {
			width := number(ops[i+1][1:])
			digits, inFields := bytes.CutPrefix(ops[i+2], []byte("#"))
			offset := number(digits)
			if inFields {
				offset *= width
			}
			written = append(written, bits(offset, width))
		}
	}
	return written
}

// patchGap is the longest run of equal bytes that a patch includes, as that is shorter than starting another.
const patchGap = 32

// differences are the ranges in which after differs from before.
func differences(before, after []byte) (all []byteRange) {
	for i, b := range after {
		switch last := len(all) - 1; {
		case i < len(before) && before[i] == b:
		case last >= 0 && i-all[last].end <= patchGap:
			all[last].end = i + 1
		default:
			all = append(all, byteRange{i, i + 1})
		}
	}
	return all
}
