// Package text splits text into the words that a search index stores, and stems them.
//
// Documents and queries use the same rules, which are those of Redis: ASCII punctuation and white space
// separate words, an underscore does not, and a backslash makes the next separator part of the word.
// No other character may separate words, because libraries escape only ASCII when they search for a name.
package text

import (
	"iter"
	"strings"
	"unicode"
	"unicode/utf8"
)

// IsSeparator reports whether r ends a word unless it is escaped.
func IsSeparator(r rune) bool {
	switch {
	case r >= utf8.RuneSelf, 'a' <= r && r <= 'z', 'A' <= r && r <= 'Z', '0' <= r && r <= '9':
		return false
	}
	return r != '_' && r != '\\'
}

// Separators are the ASCII characters that separate words in an index with PUNCTUATION. nil stands for IsSeparator.
type Separators [utf8.RuneSelf]bool

// With returns these separators, white space, control characters, and the ASCII characters of punctuation. A backslash
// remains the escape.
func (sep Separators) With(punctuation string) *Separators {
	for c := range rune(len(sep)) {
		sep[c] = sep[c] || c == ' ' || unicode.IsControl(c) || c != '\\' && strings.ContainsRune(punctuation, c)
	}
	return &sep
}

// Has reports whether r ends a word unless it is escaped.
func (sep *Separators) Has(r rune) bool {
	if sep == nil {
		return IsSeparator(r)
	}
	return r < utf8.RuneSelf && sep[r]
}

// Punctuation returns the visible separators.
func (sep *Separators) Punctuation() string {
	var all []rune
	for r := '!'; r <= '~'; r++ {
		if sep.Has(r) {
			all = append(all, r)
		}
	}
	return string(all)
}

// IsSpace reports whether r is ASCII white space.
func IsSpace(r rune) bool { return r == ' ' || '\t' <= r && r <= '\r' }

// Word is Separators.Word with the default separators.
func Word(s string) (word string, n int) { return (*Separators)(nil).Word(s) }

// Word returns the word with which s begins, without its escapes, and its length in s.
func (sep *Separators) Word(s string) (word string, n int) {
	for n < len(s) {
		r, size := utf8.DecodeRuneInString(s[n:])
		if sep.Has(r) {
			break
		}
		n += size + escaped(s[n:])
	}
	return Unescape(s[:n]), n
}

// escaped returns the length of the character that a backslash at the start of s escapes, or 0.
func escaped(s string) int {
	if len(s) < 2 || s[0] != '\\' {
		return 0
	}
	if r, size := utf8.DecodeRuneInString(s[1:]); IsSeparator(r) || unicode.IsPunct(r) || unicode.IsSpace(r) {
		return size
	}
	return 0
}

// Unescape removes the backslashes that precede punctuation or white space.
func Unescape(s string) string {
	if strings.IndexByte(s, '\\') < 0 {
		return s
	}
	out := make([]byte, 0, len(s))
	for i := 0; i < len(s); i++ {
		if escaped(s[i:]) > 0 {
			i++
		}
		out = append(out, s[i])
	}
	return string(out)
}

// Words yields the words of s in lower case. They may share memory with s.
func (sep *Separators) Words(s string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for _, word := range sep.Spans(s) {
			if !yield(word) {
				return
			}
		}
	}
}

// A Span is the bytes of a text from Start up to End.
type Span struct{ Start, End int }

// Spans is Words with the place of each word.
func (sep *Separators) Spans(s string) iter.Seq2[Span, string] {
	return func(yield func(Span, string) bool) {
		for at := 0; at < len(s); {
			word, n := sep.Word(s[at:])
			if n > 0 && !yield(Span{at, at + n}, Fold(word)) {
				return
			}
			at += max(n, 1)
		}
	}
}

// Fold returns s in lower case. If s is not UTF-8, only its ASCII letters change.
func Fold(s string) string {
	if utf8.ValidString(s) {
		return strings.ToLower(s)
	}
	b := []byte(s)
	for i, c := range b {
		if 'A' <= c && c <= 'Z' {
			b[i] = c + 'a' - 'A'
		}
	}
	return string(b)
}

// DefaultStopWords are the words that an index leaves out unless its definition names others.
func DefaultStopWords() []string {
	return strings.Fields("a an and are as at be but by for if in into is it no not of on or such that the their then there these they this to was will with")
}
