package search

import (
	"cmp"
	"slices"

	"github.com/redoubtdb/redoubt/data/search/excerpt"
	"github.com/redoubtdb/redoubt/data/search/schema"
	"github.com/redoubtdb/redoubt/node/search/index"
)

// excerpts are the options HIGHLIGHT and SUMMARIZE of a search.
type excerpts struct {
	tags      byField[excerpt.Tags]
	summaries byField[excerpt.Summary]
}

// byField holds the settings of an option that may be repeated for different FIELDS.
type byField[T any] struct {
	named  map[string]*T
	others *T
}

// readFields reads FIELDS if that follows, and returns the settings of those fields.
func (b *byField[T]) readFields(a *schema.Args, defaults T) *T {
	var names []string
	if a.Take("FIELDS") {
		names = a.List("FIELDS")
	}
	if len(names) == 0 {
		b.others = &defaults
	} else if b.named == nil {
		b.named = map[string]*T{}
	}
	for _, name := range names {
		b.named[name] = &defaults
	}
	return &defaults
}

func (b *byField[T]) of(name string) *T { return cmp.Or(b.named[name], b.others) }

func (b *byField[T]) given() bool { return b.named != nil || b.others != nil }

func (e *excerpts) wanted() bool { return e.tags.given() || e.summaries.given() }

func (e *excerpts) readHighlight(a *schema.Args) {
	if tags := e.tags.readFields(a, excerpt.Tags{Open: "<b>", Close: "</b>"}); a.Take("TAGS") {
		tags.Open, tags.Close = a.String("HIGHLIGHT"), a.String("HIGHLIGHT")
	}
}

func (e *excerpts) readSummarize(a *schema.Args) {
	for y := e.summaries.readFields(a, excerpt.Summary{Passages: 3, Words: 20, Separator: "... "}); ; {
		switch {
		case a.Take("FRAGS"):
			y.Passages = min(a.Count("SUMMARIZE"), index.MaxDocumentBytes)
		case a.Take("LEN"):
			y.Words = min(a.Count("SUMMARIZE"), index.MaxDocumentBytes)
		case a.Take("SEPARATOR"):
			y.Separator = a.String("SUMMARIZE")
		default:
			return
		}
	}
}

// A treatment is what the options do to one returned value.
type treatment struct {
	field   *schema.Field
	tags    excerpt.Tags
	summary *excerpt.Summary // may be nil
}

// treatments returns them by the names of the returned values. fields are those of RETURN, or nil.
func (e *excerpts) treatments(s *schema.Schema, fields []returned) (map[string]*treatment, error) {
	switch {
	case !e.wanted():
		return nil, nil
	case slices.Contains(s.Options, "NOHL"):
		return nil, schema.Reply("Cannot use HIGHLIGHT/SUMMARIZE because the index has NOHL")
	case fields == nil && s.JSON:
		return nil, schema.Reply("HIGHLIGHT/SUMMARIZE on a JSON index needs RETURN with the names of fields")
	}
	all := map[string]*treatment{}
	add := func(f *schema.Field, name string) {
		tags, summary := cmp.Or(e.tags.named[name], e.tags.of(f.Name)), cmp.Or(e.summaries.named[name], e.summaries.of(f.Name))
		if tags != nil || summary != nil {
			all[name] = &treatment{f, *cmp.Or(tags, &excerpt.Tags{}), summary}
		}
	}
	for _, f := range s.Fields {
		if f.Type != schema.Text {
			continue
		}
		if fields == nil {
			add(f, f.Identifier)
		}
		for _, r := range fields {
			if r.source == f.Name || r.source == f.Identifier && s.Field(r.source) == nil {
				add(f, r.name)
			}
		}
	}
	return all, nil
}

// A treatedValue is a loaded value that awaits its treatment, which is done without the engine's lock.
type treatedValue struct {
	*treatment
	row, at int
}

func treat(r *index.Runner, m *index.Matches, docs []*index.Doc, rows []Row, values []treatedValue) {
	added := 0
	for _, t := range values {
		value := &rows[t.row].Fields[t.at].Value
		matches := m.MatchedWords(docs[t.row], t.field, *value)
		if added += len(matches) * (len(t.tags.Open) + len(t.tags.Close)); t.summary != nil {
			added += min(len(matches), t.summary.Passages) * len(t.summary.Separator)
		}
		if added > index.MaxLoadedBytes {
			r.Fail(schema.Replyf("ERR HIGHLIGHT and SUMMARIZE may add %d bytes to a result", index.MaxLoadedBytes))
		}
		const bytesPerWork = 16
		switch {
		case added > index.WorkSlice*bytesPerWork && !r.Long(), !r.Spend(len(*value) / bytesPerWork):
			return
		case t.summary != nil:
			*value = t.summary.Of(*value, matches, t.tags)
		default:
			*value = t.tags.Highlight(*value, matches)
		}
	}
}
