// Package text splits text into the words that a search index stores, and stems them.
//
// Documents and queries use the same rules, which are those of Redis: punctuation and white space
// separate words, an underscore does not, and a backslash makes the next separator part of the word.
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
	case r >= utf8.RuneSelf:
		return unicode.IsSpace(r) || unicode.IsPunct(r) || r == '\ufeff'
	case 'a' <= r && r <= 'z', 'A' <= r && r <= 'Z', '0' <= r && r <= '9':
		return false
	}
	return r != '_' && r != '\\'
}

// Word returns the word with which s begins, without its escapes, and its length in s.
func Word(s string) (word string, n int) {
	for n < len(s) {
		r, size := utf8.DecodeRuneInString(s[n:])
		if IsSeparator(r) {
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
	if r, size := utf8.DecodeRuneInString(s[1:]); IsSeparator(r) || r == '\\' || r == '_' {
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
func Words(s string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for rest := s; rest != ""; {
			word, n := Word(rest)
			if n == 0 {
				_, n = utf8.DecodeRuneInString(rest)
			} else if !yield(Fold(word)) {
				return
			}
			rest = rest[n:]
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
