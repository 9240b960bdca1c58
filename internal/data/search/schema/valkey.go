package schema

import (
	"strings"
	"unicode"

	"github.com/redoubtdb/redoubt/internal/data/search/text"
)

// readValkeyOption reads an option of an index that valkey-search has. It means the same in both dialects.
func (s *Schema) readValkeyOption(option string, a *Args) {
	switch s.valkey = true; option {
	case "SKIPINITIALSCAN": // every node derives the index from all its keys, and cannot know which are older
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
