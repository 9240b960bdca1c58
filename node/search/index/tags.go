package index

import (
	"github.com/RoaringBitmap/roaring/v2"

	"github.com/redoubtdb/redoubt/data/search/query"
	"github.com/redoubtdb/redoubt/data/search/schema"
)

func (m *Matches) tags(f *fieldView, patterns []query.Pattern, s scope) *roaring.Bitmap {
	u := unionAmong(s.among)
	for _, p := range patterns {
		p.Text = f.tag(p.Text)
		m.expand(f, p, func(found *posting) {
			if u.addSet(m.runner, &found.docs); s.recorded && !m.criteria.UnscoredTags {
				m.leaves.addSource(m.leaves.add(Term{Fields: fieldsChecksum(f), Text: found.term}, s), f, found, 1)
			}
		})
	}
	return u.all()
}

// Tags returns the distinct tags of a field in ascending order. allow selects the keys whose tags count; nil: all.
func (v *View) Tags(r *Runner, field string, allow func(key string) bool) (tags []string, _ error) {
	f := v.Schema().Field(field)
	switch {
	case f == nil:
		return nil, schema.Reply("No such field")
	case f.Type != schema.Tag:
		return nil, schema.Reply("Not a tag field")
	}
	visible := func(d *Doc) bool {
		return (d.expires == 0 || d.expires >= v.now) && d.values[f.Number].lives(v.now) && (allow == nil || allow(d.Key))
	}
	size := 0
	for p := range v.fields[f.Number].terms.postings.from(position{}) {
		for ids := p.docs.bitmap().Iterator(); ids.HasNext() && r.Spend(visitWork+patternWork); {
			if visible(v.docs.get(ids.Next())) {
				tags, size = append(tags, p.term), size+valueBytes+len(p.term)
				break
			}
		}
		if size > MaxLoadedBytes {
			r.Fail(schema.Replyf("ERR the tags of a field may have %d bytes to be listed", MaxLoadedBytes))
		}
		if r.Err() != nil {
			break
		}
	}
	return tags, r.Err()
}
