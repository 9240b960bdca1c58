package index

import (
	"unsafe"

	"github.com/redoubtdb/redoubt/data/jsondoc"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/data/search/schema"
)

// A reading records from what a large JSON field was indexed, so that writes to the rest of the document need not read it.
type reading struct {
	field   int
	scope   jsondoc.Version
	bytes   int // toward MaxDocumentBytes
	strings int
	next    *reading // of a later field
}

// minReadingBytes is the size of a field from which a reading is worth its memory.
const minReadingBytes = 2 << 10

func (r *reading) memory() (bytes int64) {
	for ; r != nil; r = r.next {
		bytes += int64(unsafe.Sizeof(*r))
	}
	return bytes
}

// readUnlessKnown reads a field, unless its earlier reading, which may be nil, is still valid. It returns the present
// reading, or nil.
func (x *extraction) readUnlessKnown(f *schema.Field, o keyspace.Object, earlier *reading) (*reading, error) {
	in, before := &x.inputs[f.Number], x.bytes
	scope := func() jsondoc.Version { return f.Path.Scope(o.(*keyspace.JSON).Root()).Version() }
	if earlier != nil && earlier.scope == scope() {
		in.unchanged = &reading{field: f.Number, scope: earlier.scope, bytes: earlier.bytes, strings: earlier.strings}
		x.skipped += earlier.bytes
		return in.unchanged, x.add(earlier.bytes)
	}
	if err := x.read(in, f, o); err != nil || f.Path == nil || x.bytes-before < minReadingBytes {
		return nil, err
	}
	return &reading{field: f.Number, scope: scope(), bytes: x.bytes - before, strings: len(in.strings)}, nil
}

// gaps is the number of separators among the terms of a TEXT field.
func (in *input) gaps() int {
	if in.unchanged != nil {
		return max(in.unchanged.strings-1, 0)
	}
	return max(len(in.strings)-1, 0)
}
