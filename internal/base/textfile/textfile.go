// Package textfile reads text files as people's editors save them.
package textfile

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"unicode/utf16"
	"unicode/utf8"
)

// Decode is a file's text as UTF-8, whichever way an editor has saved it: with a byte-order
// mark or without, in UTF-8 or UTF-16. Text of an older code page is refused, as nothing says
// which it was.
func Decode(b []byte) ([]byte, error) {
	var order binary.ByteOrder
	switch {
	case bytes.HasPrefix(b, []byte("\xff\xfe")):
		order, b = binary.LittleEndian, b[2:]
	case bytes.HasPrefix(b, []byte("\xfe\xff")):
		order, b = binary.BigEndian, b[2:]
	case len(b) > 1 && b[0] != 0 && b[1] == 0:
		order = binary.LittleEndian
	case len(b) > 1 && b[0] == 0 && b[1] != 0:
		order = binary.BigEndian
	default:
		b = bytes.TrimPrefix(b, []byte("\xef\xbb\xbf"))
		for i, line := range bytes.Split(b, []byte("\n")) {
			if !utf8.Valid(line) {
				return nil, fmt.Errorf("line %d is not valid UTF-8: save the file in UTF-8", i+1)
			}
		}
		return b, nil
	}
	if len(b)%2 != 0 {
		return nil, errors.New("is in UTF-16 and ends in the middle of a character: save it in UTF-8")
	}
	units := make([]uint16, len(b)/2)
	for i := range units {
		units[i] = order.Uint16(b[2*i:])
	}
	return []byte(string(utf16.Decode(units))), nil
}
