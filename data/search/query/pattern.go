package query

import (
	"strings"
	"unicode/utf8"
)

// Form is how a pattern is compared with a word or tag.
type Form uint8

// The forms of a pattern.
const (
	Exact    Form = iota // text
	Prefix               // text*
	Suffix               // *text
	Infix                // *text*
	Wildcard             // w'te?t*'
	Fuzzy                // %text%
)

// maxPattern bounds the bytes of a wildcard or fuzzy pattern, whose cost grows with its length.
const maxPattern = 256

// Pattern selects words or tags.
type Pattern struct {
	Form     Form
	Text     string
	Distance int // the most edits of a Fuzzy pattern
}

// Lead is the text with which every match begins.
func (p Pattern) Lead() string {
	switch p.Form {
	case Exact, Prefix:
		return p.Text
	case Wildcard:
		if i := strings.IndexAny(p.Text, `*?\`); i >= 0 {
			return p.Text[:i]
		}
		return p.Text
	}
	return ""
}

// Matches reports whether the pattern selects word.
func (p Pattern) Matches(word string) bool {
	switch p.Form {
	case Prefix:
		return strings.HasPrefix(word, p.Text)
	case Suffix:
		return strings.HasSuffix(word, p.Text)
	case Infix:
		return strings.Contains(word, p.Text)
	case Wildcard:
		return matchWildcard(p.Text, word)
	case Fuzzy:
		return withinEdits(p.Text, word, p.Distance)
	}
	return word == p.Text
}

// matchWildcard returns to the last star only, so it takes at most len(pattern) * len(s) steps.
func matchWildcard(pattern, s string) bool {
	p, i, star, resume := 0, 0, -1, 0
	for i < len(s) {
		if p < len(pattern) && pattern[p] == '*' {
			p++
			star, resume = p, i
			continue
		}
		if p < len(pattern) && pattern[p] == '?' {
			_, size := utf8.DecodeRuneInString(s[i:])
			p, i = p+1, i+size
			continue
		}
		if p+1 < len(pattern) && pattern[p] == '\\' {
			p++
		}
		if p < len(pattern) && pattern[p] == s[i] {
			p, i = p+1, i+1
			continue
		}
		if star < 0 {
			return false
		}
		_, size := utf8.DecodeRuneInString(s[resume:])
		resume += size
		p, i = star, resume
	}
	return strings.Trim(pattern[p:], "*") == ""
}

// withinEdits reports whether the Levenshtein distance of a and b is at most edits, which is small.
func withinEdits(a, b string, edits int) bool {
	for {
		ra, na := utf8.DecodeRuneInString(a)
		rb, nb := utf8.DecodeRuneInString(b)
		switch {
		case na == 0 || nb == 0:
			return len(a)+len(b) <= utf8.UTFMax*edits && utf8.RuneCountInString(a)+utf8.RuneCountInString(b) <= edits
		case ra != rb:
			return edits > 0 && (withinEdits(a[na:], b[nb:], edits-1) || withinEdits(a[na:], b, edits-1) || withinEdits(a, b[nb:], edits-1))
		}
		a, b = a[na:], b[nb:]
	}
}
