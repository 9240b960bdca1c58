package rdb

import (
	"strconv"
	"strings"

	"github.com/redoubtdb/redoubt/data/keyspace"
)

// The aux fields that hold the definitions of search indexes, one field each. Their values are words
// in Go's quoted form, separated by spaces. Redis skips them.
const (
	auxIndex      = "redoubt-index"       // the name and the arguments
	auxIndexAlias = "redoubt-index-alias" // the alias and the index's name
	auxIndexBuild = "redoubt-index-build" // the Words of a keyspace.IndexBuild that is not zero, after its definition
)

func (e *encoder) indexes(all *keyspace.Indexes) {
	for _, d := range all.All() {
		e.aux(auxIndex, quoteWords(append([]string{d.Name}, d.Args...)...))
		if d.Build.State != keyspace.IndexAccepted {
			e.aux(auxIndexBuild, quoteWords(d.Build.Words(d.Name)...))
		}
	}
	for _, alias := range all.Aliases() {
		name, _ := all.Alias(alias)
		e.aux(auxIndexAlias, quoteWords(alias, name))
	}
}

// indexes loads an aux field that holds a definition, its build or an alias, and reports whether it is one.
func (d *decoder) indexes(name string, value []byte) bool {
	if name != auxIndex && name != auxIndexAlias && name != auxIndexBuild {
		return false
	}
	switch words := unquoteWords(string(value)); {
	case len(words) < 2:
		return false
	case name == auxIndex:
		d.ks.Indexes().Put(&keyspace.IndexDefinition{Name: words[0], Args: words[1:]})
	case name == auxIndexBuild:
		return d.ks.Indexes().LoadBuild(words)
	default:
		d.ks.Indexes().SetAlias(words[0], words[1])
	}
	return true
}

func quoteWords(words ...string) string {
	quoted := make([]string, len(words))
	for i, w := range words {
		quoted[i] = strconv.Quote(w)
	}
	return strings.Join(quoted, " ")
}

// unquoteWords returns nil if text is malformed.
func unquoteWords(text string) (words []string) {
	for text != "" {
		quoted, err := strconv.QuotedPrefix(text)
		if err != nil {
			return nil
		}
		word, _ := strconv.Unquote(quoted) // QuotedPrefix has validated it
		words, text = append(words, word), strings.TrimPrefix(text[len(quoted):], " ")
	}
	return words
}
