package index

import (
	"slices"
	"unsafe"

	"github.com/redoubtdb/redoubt/data/jsondoc"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/data/search/aggregate"
	"github.com/redoubtdb/redoubt/data/search/schema"
)

// passesFilter evaluates the FILTER of an index, if it has one, for a key of the right type. It also returns the
// number of bytes that it has read.
func passesFilter(s *schema.Schema, ref keyspace.Ref) (passes bool, bytes int, err error) {
	if s.Filter == nil {
		return true, 0, nil
	}
	values := make([]aggregate.Value, len(s.Filter.Properties))
	for i, name := range s.Filter.Properties {
		switch f := filteredField(s, name); {
		case name == "__key":
			values[i] = aggregate.String(string(ref.Key()))
		case !s.JSON:
			values[i] = hashProperty(ref.Hash(), f, name)
		case f != nil:
			matches, err := f.Path.Select(nil, ref.JSON().Root())
			if err != nil {
				return false, bytes, limitError{err}
			}
			values[i] = jsonProperty(matches)
		}
		if values[i].Kind() == aggregate.KindString {
			bytes += len(values[i].Text())
		}
	}
	passes, err = s.Filter.Holds(values)
	if err != nil {
		err = limitError{err}
	}
	return passes, bytes + len(s.Filter.Source), err
}

// filteredField returns the field with a name or an identifier, or nil.
func filteredField(s *schema.Schema, name string) *schema.Field {
	if f := s.Field(name); f != nil {
		return f
	}
	if i := slices.IndexFunc(s.Fields, func(f *schema.Field) bool { return f.Identifier == name }); i >= 0 {
		return s.Fields[i]
	}
	return nil
}

// hashProperty returns a value that is valid until the hash changes. f is nil if the schema lacks the name.
func hashProperty(h *keyspace.Hash, f *schema.Field, name string) aggregate.Value {
	if f != nil {
		name = f.Identifier
	}
	stored, ok := h.Get([]byte(name))
	if !ok {
		return aggregate.Value{}
	}
	v := aggregate.String(unsafe.String(unsafe.SliceData(stored), len(stored)))
	if f != nil && f.Type == schema.Numeric && len(stored) <= MaxDocumentBytes {
		if n, ok := v.Float(); ok {
			return aggregate.Number(n)
		}
	}
	return v
}

// jsonProperty returns the first match, or its first element. true and false are 1 and 0.
func jsonProperty(matches []jsondoc.Value) aggregate.Value {
	if len(matches) == 0 {
		return aggregate.Value{}
	}
	v := matches[0]
	for v.Kind() == jsondoc.Array {
		v, _ = v.Index(0)
	}
	switch {
	case v.Kind() == jsondoc.String:
		return aggregate.String(v.Str())
	case v.Bool():
		return aggregate.Number(1)
	case v.IsNumber(), v.Kind() == jsondoc.Bool:
		return aggregate.Number(v.Float())
	}
	return aggregate.Value{}
}
