package wire

import (
	"fmt"
	"slices"
	"strconv"
	"unicode/utf8"
)

// SetPatterns sets Match to patterns of any bytes. It escapes them if JSON could not hold them.
func (r *RestoreRequest) SetPatterns(patterns []string) {
	r.Match, r.Escaped = slices.Clone(patterns), slices.ContainsFunc(patterns, func(p string) bool { return !utf8.ValidString(p) })
	for i, p := range patterns {
		if r.Escaped {
			quoted := strconv.Quote(p)
			r.Match[i] = quoted[1 : len(quoted)-1]
		}
	}
}

// Patterns returns Match without escapes.
func (r *RestoreRequest) Patterns() (patterns []string, err error) {
	for _, p := range r.Match {
		if r.Escaped {
			if p, err = strconv.Unquote(`"` + p + `"`); err != nil {
				return nil, fmt.Errorf(`in an escaped pattern, write a byte as \xff, a backslash as \\ and a quote as \": %w`, err)
			}
		}
		patterns = append(patterns, p)
	}
	return patterns, nil
}
