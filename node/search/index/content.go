package index

import (
	"errors"
	"strings"
	"unsafe"

	"github.com/redoubtdb/redoubt/data/jsondoc"
	"github.com/redoubtdb/redoubt/data/jsonpath"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/data/search/schema"
	"github.com/redoubtdb/redoubt/internal/mem/large"
)

// A Source names a value to read from documents: a field of a hash, or a path in a JSON document.
type Source struct {
	field []byte
	path  *jsonpath.Path
	// NamedBooleans makes Get return true and false, as Valkey does, instead of 1 and 0.
	NamedBooleans bool
}

// Source resolves the name of an attribute, a hash field or a JSONPath. An unknown name has no value in any document.
func (v *View) Source(name string) (Source, error) {
	if f := v.Schema().Field(name); f != nil {
		return Source{field: []byte(f.Identifier), path: f.Path}, nil
	}
	if !v.Schema().JSON || !strings.HasPrefix(name, "$") {
		return Source{field: []byte(name)}, nil
	}
	path, err := jsonpath.ParseAttribute(name)
	if err != nil {
		return Source{}, schema.Replyf("Invalid JSONPath '%.100s': %v", name, err)
	}
	return Source{path: path}, nil
}

// Content reads the value of a document as its view sees it. It is valid only during the call from Load.
// The strings that it returns may be kept.
type Content struct {
	object keyspace.Object
	now    int64
	work   int
	bytes  int
	err    error
}

// ErrChanged says that a large value has changed since the view was fixed. The search is to be repeated on a new view, with KeepAll.
var ErrChanged = errors.New("a large document has changed during the search")

// Load calls fn with the content of each document, taking the engine's lock for bounded steps.
// It fails the runner once fn has read more than MaxLoadedBytes.
func (v *View) Load(r *Runner, docs []*Doc, fn func(i int, c *Content)) {
	c := &Content{now: v.now}
	for i := 0; i < len(docs) && r.Err() == nil; {
		before := c.bytes
		r.Locked(func() int {
			for c.work = 0; i < len(docs) && c.work < WorkSlice && r.Err() == nil; i++ {
				if c.object = docs[i].object; c.object == nil {
					r.Fail(ErrChanged)
					break
				}
				c.work += lookupWork
				fn(i, c)
				r.Fail(c.err)
			}
			return c.work
		})
		r.noteLoaded(c.bytes - before)
	}
}

// count accounts for a value, and reports whether it is within MaxLoadedBytes.
func (c *Content) count(bytes int) bool {
	const overhead = 32
	if c.bytes += overhead + bytes; c.bytes > MaxLoadedBytes {
		c.err = errTooMuchLoaded
	}
	return c.err == nil
}

// keep returns a hash's field or value as a string. A large one never changes, and needs no copy.
func (c *Content) keep(b []byte) string {
	if !c.count(len(b)) {
		return ""
	}
	if len(b) >= large.From {
		return unsafe.String(unsafe.SliceData(b), len(b))
	}
	c.work += visitWork + len(b)/bytesPerWork
	return string(b)
}

func (c *Content) json(text []byte) string {
	const bytesPerWork = 2 // numbers are slow to format
	c.work += visitWork + len(text)/bytesPerWork
	c.count(len(text))
	return string(text)
}

// Each calls fn with all fields of a hash, or with "$" and the text of a JSON document.
// asArray wraps that text in an array, as dialect 3 does.
func (c *Content) Each(asArray bool, fn func(name, value string)) {
	switch o := c.object.(type) {
	case *keyspace.Hash:
		o.At(c.now).Each(func(name, value []byte) bool {
			fn(c.keep(name), c.keep(value))
			return true
		})
	case *keyspace.JSON:
		if asArray {
			fn("$", c.array([]jsondoc.Value{o.Root()}))
		} else {
			fn("$", c.json(o.Root().Append(nil)))
		}
	}
}

// Get returns a value as text. Of a JSON document that is the first match, without the quotes
// of a string, or with asArray the array of all matches.
func (c *Content) Get(s Source, asArray bool) (string, bool) {
	if h, ok := c.object.(*keyspace.Hash); ok {
		value, found := h.At(c.now).Get(s.field)
		return c.keep(value), found
	}
	matches := c.matches(s)
	switch {
	case len(matches) == 0:
		return "", false
	case asArray:
		return c.array(matches), true
	case s.NamedBooleans && matches[0].Kind() == jsondoc.Bool:
		return matches[0].String(), true
	}
	return c.scalar(matches[0])
}

// Number returns the first match in a JSON document, if that is a number.
func (c *Content) Number(s Source) (float64, bool) {
	if matches := c.matches(s); len(matches) > 0 && matches[0].IsNumber() {
		return matches[0].Float(), true
	}
	return 0, false
}

func (c *Content) matches(s Source) []jsondoc.Value {
	if s.path == nil || c.err != nil {
		return nil
	}
	root := c.object.(*keyspace.JSON).Root()
	if c.work += visitWork; !s.path.Static() {
		c.work += root.Size() / bytesPerWork
	}
	matches, err := s.path.Select(nil, root)
	if err != nil {
		c.err = schema.Replyf("ERR %v", err)
	}
	return matches
}

func (c *Content) scalar(v jsondoc.Value) (string, bool) {
	switch {
	case v.Kind() == jsondoc.Null:
		return "", false
	case v.Kind() == jsondoc.String:
		return v.Str(), c.count(len(v.Str()))
	case v.Kind() == jsondoc.Bool && v.Bool():
		return "1", true
	case v.Kind() == jsondoc.Bool:
		return "0", true
	}
	return c.json(v.Append(nil)), true
}

// MaxLoadedBytes bounds the values that one search returns.
const MaxLoadedBytes = 512 << 20

var errTooMuchLoaded = schema.Replyf("ERR the results of a search may have %d bytes; use LIMIT or RETURN", MaxLoadedBytes)

func (c *Content) array(values []jsondoc.Value) string {
	text := []byte{'['}
	for i, v := range values {
		if len(text) > MaxLoadedBytes { // matches may contain each other
			c.err = errTooMuchLoaded
			return ""
		}
		if i > 0 {
			text = append(text, ',')
		}
		text = v.Append(text)
	}
	return c.json(append(text, ']'))
}

// First returns the first value of a field, which in a JSON array is its first element.
func (c *Content) First(s Source) SortKey {
	if _, ok := c.object.(*keyspace.Hash); ok {
		return textKey(c.Get(s, false))
	}
	for _, v := range c.matches(s) {
		if v.Kind() == jsondoc.Array {
			v, _ = v.Index(0)
		}
		if v.IsNumber() {
			return numberKey(v.Float(), true)
		}
		if key := textKey(c.scalar(v)); key.Kind != NoKey {
			return key
		}
	}
	return SortKey{}
}

// IsString reports whether a value is one string, as every field of a hash is.
func (c *Content) IsString(s Source) bool {
	matches := c.matches(s)
	return s.path == nil || len(matches) == 1 && matches[0].Kind() == jsondoc.String
}
