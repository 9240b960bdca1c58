package datatype

import (
	"encoding/json"

	"github.com/redoubtdb/redoubt/data/jsondoc"
	"github.com/redoubtdb/redoubt/data/keyspace"
)

func documentJSON(ref keyspace.Ref, _ []Bytes) any {
	return json.RawMessage(ref.JSON().Root().Append(nil))
}

func documentCommand(ref keyspace.Ref) (string, []Bytes, error) {
	return "JSON.SET", []Bytes{Bytes("$"), ref.JSON().Root().Append(nil)}, nil
}

// longestPath bounds the location of a value that goes in pieces, because each piece repeats it.
const longestPath = 1 << 10

// outline is the text with which a value begins: all of it, or an empty container if its children follow in pieces.
func (w *Writer) outline(v jsondoc.Value, at jsondoc.Pointer) (text []byte, whole bool) {
	if !v.IsContainer() || v.Size() <= w.limit().Bytes || len(at.Append(nil)) > longestPath {
		return v.Append(nil), true
	}
	return jsondoc.Empty(v.Kind()).Append(nil), false
}

func (w *Writer) document(ref keyspace.Ref) { w.setJSON(nil, ref.JSON().Root()) }

func (w *Writer) setJSON(at jsondoc.Pointer, v jsondoc.Value) {
	text, whole := w.outline(v, at)
	if w.emit("JSON.SET", at.Append(nil), text) && !whole {
		w.fillJSON(at, v)
	}
}

// fillJSON adds the children of a container that exists and is empty.
func (w *Writer) fillJSON(at jsondoc.Pointer, v jsondoc.Value) {
	args, size := [][]byte{at.Append(nil)}, 0
	for step, child := range v.Children() {
		if w.err != nil {
			return
		}
		inner := append(at, step)
		if step.IsName() {
			w.setJSON(inner, child)
			continue
		}
		text, whole := w.outline(child, inner)
		if args, size = append(args, text), size+len(text)+w.limit().ArgOverhead; !whole || w.limit().reached(len(args), size) || step.Index == v.Len()-1 {
			w.emit("JSON.ARRAPPEND", args...)
			args, size = args[:1], 0
		}
		if !whole {
			w.fillJSON(inner, child)
		}
	}
}
