package changes

import (
	"encoding/json"
	"slices"
	"strconv"
	"strings"

	"github.com/redoubtdb/redoubt/data/jsondoc"
	"github.com/redoubtdb/redoubt/data/keyspace"
)

// Operation is one operation of a JSON Patch (RFC 6902): add, replace or remove.
type Operation struct {
	Op    string          `json:"op"`
	Path  string          `json:"path"` // a JSON Pointer (RFC 6901)
	Value json.RawMessage `json:"value,omitempty"`
}

// operation is an Operation whose value is looked up after the effect.
type operation struct {
	op string
	at jsondoc.Pointer
}

// documentDiff is the diff of a JSON effect, whose arguments begin with a location.
func documentDiff(name string, args [][]byte, root jsondoc.Value) diff {
	at, ok := jsondoc.ParsePointer(args[0])
	before, existed := root.At(at)
	var ops []operation
	each := func(op string, from, to, step int) {
		for i := from; i != to; i += step {
			ops = append(ops, operation{op, inside(at, jsondoc.Step{Index: i})})
		}
	}
	switch {
	case !ok:
		return nil
	case !existed:
		ops = []operation{{"add", at}}
	case name == "json.del":
		ops = []operation{{"remove", at}}
	case name == "json.arrappend":
		each("add", before.Len(), before.Len()+len(args[1:]), 1)
	case name == "json.arrinsert":
		each("add", number(args[1]), number(args[1])+len(args[2:]), 1)
	case name == "json.arrpop":
		each("remove", number(args[1]), number(args[1])+1, 1)
	case name == "json.arrtrim" && number(args[1]) <= number(args[2]):
		each("remove", before.Len()-1, number(args[2]), -1)
		each("remove", number(args[1])-1, -1, -1)
	case name == "json.merge" && before.Kind() == jsondoc.Object:
		patch, _ := jsondoc.Parse(args[1]) // the primary has parsed it, and logs only objects as a merge
		ops = mergeOperations(nil, at, before, patch)
	case len(at) == 0:
		return nil
	default:
		ops = []operation{{"replace", at}}
	}
	return func(e *Edit, after keyspace.Ref) bool {
		for _, o := range ops {
			op := Operation{Op: o.op, Path: pointerText(o.at)}
			if v, _ := after.JSON().Root().At(o.at); o.op != "remove" {
				op.Value = v.Append(nil)
			}
			e.JSONPatch = append(e.JSONPatch, op)
		}
		return true
	}
}

func inside(at jsondoc.Pointer, step jsondoc.Step) jsondoc.Pointer {
	return append(slices.Clip(at), step)
}

// mergeOperations appends what a merge patch does to an object.
func mergeOperations(ops []operation, at jsondoc.Pointer, object, patch jsondoc.Value) []operation {
	for step, change := range patch.Children() {
		switch old, existed := object.Child(step); {
		case change.Kind() == jsondoc.Null && !existed:
		case change.Kind() == jsondoc.Null:
			ops = append(ops, operation{"remove", inside(at, step)})
		case !existed:
			ops = append(ops, operation{"add", inside(at, step)})
		case change.Kind() == jsondoc.Object && old.Kind() == jsondoc.Object:
			ops = mergeOperations(ops, inside(at, step), old, change)
		default:
			ops = append(ops, operation{"replace", inside(at, step)})
		}
	}
	return ops
}

var pointerEscapes = strings.NewReplacer("~", "~0", "/", "~1")

func pointerText(at jsondoc.Pointer) string {
	var text strings.Builder
	for _, step := range at {
		if text.WriteByte('/'); step.IsName() {
			text.WriteString(pointerEscapes.Replace(step.Name))
		} else {
			text.WriteString(strconv.Itoa(step.Index))
		}
	}
	return text.String()
}
