package schema

import (
	"slices"
	"strings"
	"unicode"

	"github.com/redoubtdb/redoubt/data/search/text"
)

// readValkeyOption reads an option of an index that valkey-search has. It means the same in both dialects.
func (s *Schema) readValkeyOption(option string, a *Args) {
	switch s.valkey = true; option {
	case "SKIPINITIALSCAN":
		s.skips = append(s.skips, len(a.Rest()))
	case "NOSTOPWORDS":
		s.StopWords, s.OwnStopWords = nil, true
	case "WITHOFFSETS", "NOOFFSETS":
		s.NoOffsets = option == "NOOFFSETS"
	case "MINSTEMSIZE":
		if s.MinStemSize = a.Count(option); s.MinStemSize == 0 {
			a.Fail("Bad arguments for MINSTEMSIZE: it must be positive")
		}
	case "PUNCTUATION":
		punctuation := a.String(option)
		if punctuation == "" || strings.ContainsFunc(punctuation, func(r rune) bool { return r > unicode.MaxASCII }) {
			a.Fail("Bad arguments for PUNCTUATION: expected ASCII characters")
		}
		s.Separators = text.Separators{}.With(punctuation)
	default:
		a.Unknown()
	}
}

// SkipsExistingKeys reports whether the definition has SKIPINITIALSCAN. That has no effect on the index: every node
// derives it from all its keys, and cannot know which are older. So FT.CREATE requires that there are none.
func (s *Schema) SkipsExistingKeys() bool { return len(s.skips) > 0 }

// WithExistingKeys returns a definition without SKIPINITIALSCAN. An invalid one is returned as it is.
func WithExistingKeys(args []string) []string {
	s, err := Parse(args)
	if err != nil {
		return args
	}
	args = slices.Clone(args)
	for _, following := range s.skips {
		at := len(args) - following - 1
		args = slices.Delete(args, at, at+1)
	}
	return args
}

func (f *Field) acceptsInValkey(word string) bool {
	return f.accepts(word) || strings.EqualFold(word, "SORTABLE") || f.Type == Text && strings.EqualFold(word, "NOSUFFIXTRIE")
}

// RedisDefaults may follow the index's name in FT.CREATE, to store the definition as it is in either dialect. It is not
// part of the definition.
const RedisDefaults = "REDISDEFAULTS"

// WithValkeyDefaults spells out where valkey-search reads a definition differently, so that the stored one does not
// depend on a dialect: it splits JSON tags at commas too, and SORTABLE keeps a value's case. An invalid one is returned as it is.
func WithValkeyDefaults(args []string) (explicit []string) {
	s, err := Parse(args)
	if err != nil {
		return args
	}
	copied := 0
	for _, f := range s.Fields {
		end := len(args) - f.following
		explicit, copied = append(explicit, args[copied:end]...), end
		if f.Type == Tag && f.Separator == "" {
			explicit = append(explicit, "SEPARATOR", ",")
		}
		if (f.Type == Tag || f.Type == Text) && f.Sortable && !f.SortsByCase() {
			explicit = append(explicit, "UNF")
		}
	}
	return explicit
}
