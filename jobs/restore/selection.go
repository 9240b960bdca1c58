package restore

import (
	"bytes"
	"slices"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/internal/slot"
)

// selection is the keys that a request covers.
type selection struct {
	patterns []*command.Pattern // none: all
	dbs      []int              // none: all
	slots    *slot.Set          // nil: all
}

func newSelection(r Request) selection {
	s := selection{dbs: r.DBs}
	if !slices.Contains(r.Match, "*") { // as with KEYS, that includes the empty name
		for _, p := range r.Match {
			s.patterns = append(s.patterns, command.CompilePattern([]byte(p), false))
		}
	}
	return s
}

func (s selection) hasDB(db int) bool { return len(s.dbs) == 0 || slices.Contains(s.dbs, db) }

func (s selection) hasName(name []byte) bool {
	return !bytes.HasPrefix(name, []byte(StagingPrefix)) && (s.slots == nil || s.slots.Has(slot.Of(name))) &&
		(len(s.patterns) == 0 || slices.ContainsFunc(s.patterns, func(p *command.Pattern) bool { return p.Match(name) }))
}
