package restore

import (
	"bytes"
	"context"
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/internal/app/restore/past"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/internal/storage/logread"
	"github.com/redoubtdb/redoubt/internal/storage/logslice"
	"github.com/redoubtdb/redoubt/node/command"
	"github.com/redoubtdb/redoubt/wal"
)

// Literal returns the pattern that matches exactly one key.
func Literal(key string) string {
	var b strings.Builder
	for i := range len(key) {
		if strings.IndexByte(`*?[]\`, key[i]) >= 0 {
			b.WriteByte('\\')
		}
		b.WriteByte(key[i])
	}
	return b.String()
}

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

const (
	// maxNamed bounds the memory for the names of changed keys. Beyond it, all selected keys are compared.
	maxNamed = 256 << 20
	// perName estimates the memory that a name takes beyond its length.
	perName = 64
)

// addChanged adds to a set all selected keys that were written between a restore point and a position, or may have
// expired early. The other keys need no memory: they differ at most by an expiry whose time has come.
// It reports whether index definitions or libraries were written.
func (l shardLog) addChanged(ctx context.Context, changed *logslice.Set, early *earlyExpiries, sel selection, point past.Point, position uint64, progress Progress) (redefined bool, _ error) {
	from, err := l.Log.Position(ctx, point.Seq)
	if err != nil {
		return false, l.ExplainGap(ctx, point.Seq, err)
	}
	var c logslice.Change
	named := 0
	end, err := l.Log.Read(ctx, from, position, func(e *wal.Entry, _ logread.Place) error {
		progress("finding the changed keys", int64(e.Seq-point.Seq), int64(position-point.Seq))
		return logslice.Effects(e, func(unit int, f wal.Effect) error {
			if f.Expired && e.Time <= early.planned || point.Includes(e.Seq, unit) {
				return nil
			}
			redefined = redefined || past.ChangesDefinitions(f)
			if err := c.Parse(f); err != nil {
				return err
			}
			if !f.Expired {
				early.written(&c)
			}
			for _, w := range c.Writes {
				if !sel.hasDB(w.DB) || !sel.hasName(w.Name) {
					continue
				}
				added := changed.Add(w.Key)
				if added {
					named += perName + len(w.Name)
				}
				if f.Expired {
					early.expired(e, w.Key, added)
				}
			}
			for _, db := range c.Whole {
				if sel.hasDB(db) {
					changed.AddMatching(db)
				}
			}
			if c.All || named > maxNamed {
				changed.AddMatching(sel.dbs...)
				named = 0
			}
			return nil
		})
	})
	if err == nil && end.Seq != position {
		err = &logread.OffLogError{Position: wal.Position{Seq: position}, Tail: end.Seq}
	}
	return redefined, l.ExplainGap(ctx, point.Seq, err)
}
