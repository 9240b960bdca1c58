package jsondoc

import (
	"unsafe"

	"github.com/redoubtdb/redoubt/internal/mem/heapmove"
)

// Defragment is the walk of package heapmove over a document. It counts as an edit, and may change any Version.
func (v *Value) Defragment(m *heapmove.Mover) {
	switch t := v.tag(); t {
	case tagString, tagArray, tagVector, tagObject:
		*v = ofBytes(t, heapmove.String(m, v.bytes()))
	case tagArrayNode:
		a := heapmove.Struct(m, v.array())
		v.p, a.elements = unsafe.Pointer(a), heapmove.Traced(m, a.elements)
		m.Each(len(a.elements), func(i int) { a.elements[i].Defragment(m) })
	case tagObjectNode:
		o := heapmove.Struct(m, v.object())
		v.p, o.members, o.index = unsafe.Pointer(o), heapmove.Traced(m, o.members), heapmove.Plain(m, o.index)
		m.Each(len(o.members), func(i int) {
			o.members[i].name = heapmove.String(m, o.members[i].name)
			o.members[i].value.Defragment(m)
		})
	}
}
