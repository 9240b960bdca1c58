package query

import (
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/redoubtdb/redoubt/data/search/text"
)

// scanner reads the tokens of a query. After the first error it is at the end of the text.
type scanner struct {
	text   string
	at     int
	params map[string]string
	legacy bool // dialect 1
	err    error

	separators  *text.Separators // of words, but not of names
	substituted int              // bytes of parameters
}

func (s *scanner) rest() string { return s.text[s.at:] }

func (s *scanner) fail(format string, a ...any) {
	if s.err == nil {
		s.err = fmt.Errorf(format, a...)
	}
	s.at = len(s.text)
}

func (s *scanner) syntaxError() { s.fail("Syntax error at offset %d near %.24q", s.at, s.rest()) }

// next is the byte at the scanner, or 0 at the end.
func (s *scanner) next() byte {
	if s.at == len(s.text) {
		return 0
	}
	return s.text[s.at]
}

func (s *scanner) skipSpace() {
	s.at = len(s.text) - len(strings.TrimLeftFunc(s.rest(), text.IsSpace))
}

// take consumes a token, which may follow white space.
func (s *scanner) take(token string) bool {
	s.skipSpace()
	return s.takeAdjacent(token)
}

func (s *scanner) takeAdjacent(token string) bool {
	if !strings.HasPrefix(s.rest(), token) {
		return false
	}
	s.at += len(token)
	return true
}

func (s *scanner) expect(token string) {
	if !s.take(token) {
		s.syntaxError()
	}
}

// keyword consumes a word in any case.
func (s *scanner) keyword(word string) bool {
	s.skipSpace()
	got, n := text.Word(s.rest())
	if !strings.EqualFold(got, word) {
		return false
	}
	s.at += n
	return true
}

func (s *scanner) beginsWord(rest string) bool {
	r, n := utf8.DecodeRuneInString(rest)
	return n > 0 && !s.separators.Has(r)
}

// skipSeparators passes the characters between words that have no meaning in a query.
func (s *scanner) skipSeparators() {
	for s.at < len(s.text) && !s.meaningful() {
		_, n := utf8.DecodeRuneInString(s.rest())
		s.at += n
	}
}

func (s *scanner) meaningful() bool {
	rest := s.rest()
	switch rest[0] {
	case '(', ')', '{', '}', '[', ']', '|', '-', '~', '@', ':', '*', '"':
		return true
	case '=':
		return strings.HasPrefix(rest, "=>")
	case '$':
		return s.beginsWord(rest[1:]) && (!s.legacy || s.params != nil)
	case '%':
		return s.beginsWord(strings.TrimPrefix(strings.TrimLeft(rest[:min(len(rest), 8)], "%"), "$"))
	case '\'': // not the apostrophe in a word
		before, n := utf8.DecodeLastRuneInString(s.text[:s.at])
		return !s.legacy && (n == 0 || text.IsSeparator(before)) && strings.Contains(rest[1:], "'")
	}
	return s.beginsWord(rest)
}

// word reads a word or a parameter.
func (s *scanner) word() string {
	if s.next() == '$' {
		value := s.blob()
		if s.substituted += len(value); s.substituted > MaxLength {
			s.fail("ERR the parameters of a query may have %d bytes, not counting vectors", MaxLength)
			return ""
		}
		return value
	}
	word, n := s.separators.Word(s.rest())
	if s.at += n; n == 0 {
		s.syntaxError()
	}
	return word
}

// negativeNumber is one word, as in Redis, so the hyphen in covid-19 is no negation.
var negativeNumber = regexp.MustCompile(`^-[0-9]+(\.[0-9]+)?([eE]-?[0-9]+)?`)

func (s *scanner) atNegativeNumber() bool {
	return s.next() == '-' && negativeNumber.MatchString(s.rest())
}

// term reads a word or tag to search for. A parameter has the same escapes as the query's text.
func (s *scanner) term() string {
	switch {
	case s.next() == '$':
		return text.Unescape(s.word())
	case s.atNegativeNumber():
		number := negativeNumber.FindString(s.rest())
		s.at += len(number)
		return number
	}
	return s.word()
}

// vector reads a parameter of any length, and also returns its name.
func (s *scanner) vector() (param, blob string) {
	s.skipSpace()
	from := s.at
	blob = s.blob()
	return s.text[from:s.at], blob
}

// blob reads a parameter of any length.
func (s *scanner) blob() string {
	s.expect("$")
	name, n := text.Word(s.rest())
	s.at += n
	value, ok := s.params[name]
	if !ok {
		s.fail("No such parameter `%.100s`", name)
	}
	return value
}

// name reads a field's name, in which dots and hyphens need no escape.
func (s *scanner) name() string {
	from := s.at
	for {
		_, n := text.Word(s.rest())
		if s.at += n; !s.takeAdjacent(".") && !s.takeAdjacent("-") {
			break
		}
	}
	if s.at == from {
		s.syntaxError()
	}
	return text.Unescape(s.text[from:s.at])
}

// quoted reads a string between the quotes that the scanner is at, with its escapes.
func (s *scanner) quoted() string {
	quote, from := s.next(), s.at+1
	for i := from; i < len(s.text); i++ {
		switch s.text[i] {
		case '\\':
			i++
		case quote:
			s.at = i + 1
			return s.text[from:i]
		}
	}
	s.syntaxError()
	return ""
}

// value reads a parameter, or the text up to white space or a delimiter.
func (s *scanner) value() string {
	if s.skipSpace(); s.next() == '$' {
		return s.word()
	}
	n := strings.IndexFunc(s.rest(), func(r rune) bool { return text.IsSpace(r) || strings.ContainsRune(",;|)]}", r) })
	if n < 0 {
		n = len(s.rest())
	}
	if n == 0 {
		s.syntaxError()
		return ""
	}
	s.at += n
	return s.text[s.at-n : s.at]
}

func (s *scanner) number() float64 {
	sign := 1.0
	if s.skipSpace(); strings.HasPrefix(s.rest(), "-$") {
		sign, s.at = -1, s.at+1
	} else if strings.HasPrefix(s.rest(), "+$") {
		s.at++
	}
	from := s.at
	value := s.value()
	n, ok := ParseNumber(value)
	if !ok {
		s.fail("Syntax error at offset %d: expected a number, got %.24q", from, value)
	}
	return sign * n
}

// count reads an integer that is not negative.
func (s *scanner) count(what string) int {
	value := s.value()
	n, err := strconv.ParseUint(value, 10, 31)
	if err != nil {
		s.fail("Invalid %s: expected an integer from 0 to %d, got %.24q", what, math.MaxInt32, value)
	}
	return int(n)
}

// ParseNumber reads a decimal number or an infinity.
func ParseNumber(s string) (float64, bool) {
	n, err := strconv.ParseFloat(s, 64)
	return n, err == nil && !math.IsNaN(n) && !strings.Contains(s, "_")
}
