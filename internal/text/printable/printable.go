// Package printable makes text that somebody else wrote safe to show.
//
// A terminal obeys control characters, a log takes a line break for the end of a record,
// and marks of direction make a text read as another. All of these, and bytes that are
// no UTF-8, become escapes as Go writes them (\x1b, \n, \u202e), so that the reader sees
// that they were there. Text of any script stays as it is. So do backslashes: escaping
// twice changes nothing, and the result is not meant to be decoded.
package printable

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// acts reports whether a character does something rather than show something.
func acts(r rune) bool {
	return unicode.IsControl(r) || r > unicode.MaxLatin1 && unicode.In(r, unicode.Bidi_Control, unicode.Zl, unicode.Zp)
}

// Is reports whether Line leaves a text as it is.
func Is(s string) bool { return utf8.ValidString(s) && !strings.ContainsFunc(s, acts) }

// Line is a text for one line, or one cell of a table.
func Line(s string) string { return escape(s, "") }

// Text is like Line, but keeps line feeds and tabs.
func Text(s string) string { return escape(s, "\n\t") }

func escape(s, keep string) string {
	if Is(s) {
		return s
	}
	var b strings.Builder
	for len(s) > 0 {
		r, n := utf8.DecodeRuneInString(s)
		if r == utf8.RuneError && n == 1 || acts(r) && !strings.ContainsRune(keep, r) {
			b.WriteString(strings.Trim(strconv.QuoteToASCII(s[:n]), `"`))
		} else {
			b.WriteString(s[:n])
		}
		s = s[n:]
	}
	return b.String()
}

// JSON escapes what encoding/json leaves as it is in strings: DEL, the control
// characters above it, and marks of direction. The result decodes to the same values.
func JSON(encoded []byte) []byte {
	left := func(r rune) bool { return r >= ' ' && acts(r) }
	var out []byte
	for {
		i := bytes.IndexFunc(encoded, left)
		switch {
		case i < 0 && out == nil:
			return encoded
		case i < 0:
			return append(out, encoded...)
		}
		r, n := utf8.DecodeRune(encoded[i:])
		out = fmt.Appendf(append(out, encoded[:i]...), `\u%04x`, r)
		encoded = encoded[i+n:]
	}
}
