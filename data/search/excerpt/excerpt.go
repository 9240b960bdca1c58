// Package excerpt highlights the matched words of a text, and cuts it down to the passages around them, for HIGHLIGHT
// and SUMMARIZE. It knows no index: the caller says which words match.
package excerpt

import (
	"cmp"
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/data/search/text"
)

// A Match is a word of the text that the query has matched. Matches are passed in the text's order.
type Match struct {
	text.Span
	Position int     // among the words that are no stop words
	Term     int     // the same for all matches of one term
	Weight   float64 // of the term
}

// Tags surround each match. The zero value adds nothing.
type Tags struct{ Open, Close string }

// Highlight returns the whole text with tags.
func (t Tags) Highlight(s string, matches []Match) string {
	return t.highlight(s, text.Span{End: len(s)}, matches)
}

func (t Tags) highlight(s string, part text.Span, matches []Match) string {
	var out strings.Builder
	for _, m := range matches {
		for _, piece := range [...]string{s[part.Start:m.Start], t.Open, s[m.Start:m.End], t.Close} {
			out.WriteString(piece)
		}
		part.Start = m.End
	}
	out.WriteString(s[part.Start:part.End])
	return out.String()
}

// Summary says how a text is shortened.
type Summary struct {
	Passages  int
	Words     int    // of context in each passage
	Separator string // follows each passage
}

// Both are Redis's values.
const (
	bytesPerWord = 6 // context is measured in bytes
	maxDistance  = 8 // in words, between two matches of one passage
)

// A passage reaches from its first match to its last.
type passage struct {
	text.Span
	matches []Match
	weight  float64 // of its distinct terms
}

// Of returns the passages with the weightiest terms, in the text's order. Without matches it returns the text's beginning.
func (y Summary) Of(s string, matches []Match, tags Tags) string {
	if len(matches) == 0 {
		if size := (y.Passages*y.Words + 1) * bytesPerWord; size < len(s) {
			s = cmp.Or(strings.TrimRightFunc(s[:size], inWord), strings.ToValidUTF8(s[:size], ""))
		}
		return strings.TrimSuffix(collapseSpace(s), " ")
	}
	best := passages(matches)
	slices.SortFunc(best, func(a, b passage) int { return cmp.Or(cmp.Compare(b.weight, a.weight), a.Start-b.Start) })
	best = best[:min(y.Passages, len(best))]
	slices.SortFunc(best, func(a, b passage) int { return a.Start - b.Start })
	var out strings.Builder
	for i, p := range best {
		room := text.Span{End: len(s)}
		if i > 0 {
			room.Start = best[i-1].End
		}
		if i+1 < len(best) {
			room.End = best[i+1].Start
		}
		out.WriteString(collapseSpace(tags.highlight(s, p.withContext(s, room, y.Words), p.matches)))
		out.WriteString(y.Separator)
	}
	return out.String()
}

func passages(matches []Match) (all []passage) {
	lastIn, first := map[int]int{}, 0 // by term, the number of the last passage with it
	for i, m := range matches {
		if i == 0 || m.Position-matches[i-1].Position > maxDistance {
			all, first = append(all, passage{Span: m.Span}), i
		}
		p := &all[len(all)-1]
		if p.End, p.matches = m.End, matches[first:i+1]; lastIn[m.Term] != len(all) {
			lastIn[m.Term] = len(all)
			p.weight += m.Weight
		}
	}
	return all
}

// withContext widens a passage within room. As in Redis, the outermost word on each side is taken to be incomplete and
// dropped, also at the ends of the text, and the separator after the last match stays.
func (p passage) withContext(s string, room text.Span, words int) text.Span {
	unmatched := p.matches[len(p.matches)-1].Position - p.matches[0].Position + 1 - len(p.matches)
	if words <= unmatched {
		return p.Span
	}
	reach := (words - unmatched) / 2 * bytesPerWord
	before, after := s[max(p.Start-reach, room.Start):p.Start], s[p.End:min(p.End+reach+1, room.End)]
	before = strings.TrimLeftFunc(strings.TrimLeftFunc(before, inWord), text.IsSeparator)
	after = strings.TrimRightFunc(strings.TrimRightFunc(after, inWord), text.IsSeparator)
	return text.Span{Start: p.Start - len(before), End: min(p.End+max(len(after), 1), room.End)}
}

func inWord(r rune) bool { return !text.IsSeparator(r) }

// collapseSpace replaces each run of white space with one space.
func collapseSpace(s string) string {
	out := make([]byte, 0, len(s))
	for i := range len(s) {
		if !text.IsSpace(rune(s[i])) {
			out = append(out, s[i])
		} else if i == 0 || !text.IsSpace(rune(s[i-1])) {
			out = append(out, ' ')
		}
	}
	return string(out)
}
