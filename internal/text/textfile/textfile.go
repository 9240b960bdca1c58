// Package textfile reads text files as people's editors save them.
package textfile

import (
	"bytes"
	"errors"
	"fmt"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// Decode returns a file's text as UTF-8, without a byte-order mark. The file is in UTF-8, unless its mark says UTF-16.
// Any other encoding is refused, because nothing says which it is.
func Decode(b []byte) ([]byte, error) {
	text, _, err := transform.Bytes(unicode.BOMOverride(transform.Nop), b)
	if err != nil {
		return nil, err
	}
	for i, line := range bytes.Split(text, []byte("\n")) {
		if bytes.IndexByte(line, 0) >= 0 {
			return nil, fmt.Errorf("line %d has a zero byte, as in UTF-16 without a byte-order mark: save the file in UTF-8", i+1)
		}
		if !utf8.Valid(line) {
			return nil, fmt.Errorf("line %d is not valid UTF-8: save the file in UTF-8", i+1)
		}
	}

	// The UTF-16 decoder replaces half a character without an error, which would change a password.
	if !utf8.Valid(b) && bytes.HasSuffix(text, []byte(string(utf8.RuneError))) {
		return nil, errors.New("is in UTF-16 and ends in the middle of a character: save it in UTF-8")
	}
	return text, nil
}
