package merge

import (
	"bytes"
	"slices"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/internal/resp"
	"github.com/redoubtdb/redoubt/snapshot/logslice"
	"github.com/redoubtdb/redoubt/wal"
)

var wordBITFIELD, wordOVERFLOW, wordWRAP = []byte("BITFIELD"), []byte("OVERFLOW"), []byte("WRAP")

// fieldWrite is a SET or INCRBY of BITFIELD.
type fieldWrite struct {
	at, size int      // the bytes that it covers
	args     [][]byte // a BITFIELD without a key, which does the same to a string of only those bytes
}

// isFieldWrite tells such a change of a deferredString from the others.
func isFieldWrite(change wal.Effect) bool { return len(change.Args) > 2 }

func isOneOf(arg []byte, words ...string) bool {
	return slices.ContainsFunc(words, func(word string) bool { return command.EqualFold(arg, word) })
}

// parseFieldWrites returns none unless all arguments, which follow the key, are well-formed.
func parseFieldWrites(args [][]byte) (writes []fieldWrite) {
	for overflow := wordWRAP; len(args) > 0; {
		if len(args) >= 2 && isOneOf(args[0], "OVERFLOW") && isOneOf(args[1], "WRAP", "SAT", "FAIL") {
			overflow, args = args[1], args[2:]
			continue
		}
		if len(args) < 3 {
			return nil
		}
		bit, width, ok := parseField(args[1], args[2])
		if ok && isOneOf(args[0], "GET") {
			args = args[3:]
			continue
		}
		if !ok || len(args) < 4 || !isOneOf(args[0], "SET", "INCRBY") {
			return nil
		}
		if _, ok := resp.ParseInt(args[3]); !ok {
			return nil
		}
		writes = append(writes, fieldWrite{
			at: int(bit / 8), size: int(bit%8+width+7) / 8,
			args: [][]byte{wordBITFIELD, nil, wordOVERFLOW, overflow, args[0], args[1], {'0' + byte(bit%8)}, args[3]},
		})
		args = args[4:]
	}
	return writes
}

func parseField(typ, offset []byte) (bit, width int64, ok bool) {
	if len(typ) == 0 || typ[0] != 'i' && typ[0] != 'u' {
		return 0, 0, false
	}
	if width, ok = resp.ParseInt(typ[1:]); !ok || width < 1 || width > int64(63+oneIf(typ[0] == 'i')) {
		return 0, 0, false
	}
	offset, inWidths := bytes.CutPrefix(offset, []byte("#"))
	if bit, ok = resp.ParseInt(offset); inWidths {
		bit *= width // wraps, as in the handler
	}
	return bit, width, ok && bit >= 0 && bit <= 8*command.MaxString-width
}

// patchFields defers a BITFIELD, if the string is large or will be. args follow the key.
func (d *deferrer) patchFields(key logslice.Key, args [][]byte) error {
	writes, end := parseFieldWrites(args), 0
	if len(writes) == 0 {
		return errNeedsWhole
	}
	for _, w := range writes {
		end = max(end, w.at+w.size)
	}
	s, err := d.largeString(key, end)
	if err != nil {
		return err
	}
	s.length, s.hasFields = max(s.length, end), true // also if every write overflows
	for _, w := range writes {
		if err := d.write(s.log, spanTag(w.at, w.size), false, w.args...); err != nil {
			return err
		}
	}
	return nil
}

// applyField lets the command's handler apply a fieldWrite to the bytes that it covers.
func (d *deferrer) applyField(covered []byte, args [][]byte) error {
	db := d.samples.DB(0)
	args[1] = d.token
	db.SetString(d.token, covered)
	if d.sampler.Apply([]wal.Effect{{Args: args}}) != nil {
		return errBadPart
	}
	ref, _ := db.Lookup(d.token)
	copy(covered, ref.Str())
	return nil
}

// cuts returns the offsets at which the string's parts begin, and its length.
//
// Each bit of a field may depend on all its other bits, so a cut moves forward until it is within no field. If fields
// overlap each other for too long, it is left out.
func (s *deferredString) cuts() ([]int, error) {
	const farthest = 4096
	size := max(s.d.Piece, s.length/fanOut+1)
	reach := min(size, farthest)
	inField := make([]bool, (s.length/size+1)*reach)
	if s.hasFields {
		err := s.log.forward(s.d.m.decoding(func(r record, f wal.Effect) error {
			for at, end := spanOf(r); isFieldWrite(f) && at+1 < end; {
				if at++; at%size < reach {
					inField[at/size*reach+at%size] = true
				}
			}
			return nil
		}))
		if err != nil {
			return nil, err
		}
	}
	cuts := []int{0}
	for i := 1; i*size < s.length; i++ {
		if free := slices.Index(inField[i*reach:][:reach], false); free >= 0 && i*size+free < s.length {
			cuts = append(cuts, i*size+free)
		}
	}
	return append(cuts, s.length), nil
}
