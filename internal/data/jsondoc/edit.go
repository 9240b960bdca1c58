package jsondoc

import "slices"

// The edits in this file change the document whose root is the receiver. The caller has checked that the locations
// exist and hold the right kinds, and that the result stays within MaxDepth and MaxSize.

// Set replaces the value at a location, or adds it as the last member of an existing object.
func (v *Value) Set(at Pointer, x Value) {
	if len(at) == 0 {
		*v = x
		return
	}
	v.edit(at[:len(at)-1], func(parent *Value) { parent.setChild(at[len(at)-1], x) })
}

// Splice replaces the elements of an array from i up to j.
func (v *Value) Splice(at Pointer, i, j int, insert ...Value) {
	v.edit(at, func(a *Value) { a.splice(i, j, insert) })
}

// Delete removes distinct children of an array or object, in one pass over an array.
func (v *Value) Delete(parent Pointer, children ...Step) {
	v.edit(parent, func(c *Value) {
		if c.Kind() == Object {
			for _, s := range children {
				c.deleteMember(s.Name)
			}
			return
		}
		positions := make([]int, len(children))
		for i, s := range children {
			positions[i] = s.Index
		}
		slices.Sort(positions)
		c.deleteElements(positions)
	})
}

// Merge applies a JSON merge patch (RFC 7396) at a location. It copies what it takes from the patch.
func (v *Value) Merge(at Pointer, patch Value) {
	v.edit(at, func(target *Value) { target.merge(patch) })
}

func (v *Value) merge(patch Value) {
	if patch.Kind() != Object {
		*v = patch.Clone()
		return
	}
	if v.Kind() != Object {
		*v = Empty(Object)
	}
	for step, change := range patch.eachChild {
		if change.Kind() == Null {
			v.deleteMember(step.Name)
			continue
		}
		if _, ok := v.Child(step); !ok {
			v.setChild(step, Value{})
		}
		v.Merge(Pointer{step}, change)
	}
}

// edit lets fn change the value at a location, and updates the containers above it.
func (v *Value) edit(at Pointer, fn func(*Value)) {
	if len(at) == 0 {
		fn(v)
		return
	}
	var child *Value
	var sums *totals
	switch v.tag() {
	case tagArrayNode:
		child, sums = &v.array().elements[at[0].Index], &v.array().totals
	case tagObjectNode:
		child, sums = &v.object().members[v.object().find(at[0].Name)].value, &v.object().totals
	default:
		packed, _ := v.Child(at[0])
		packed.edit(at[1:], fn)
		v.setChild(at[0], packed)
		return
	}
	sums.remove(totalsOf(*child))
	child.edit(at[1:], fn)
	sums.add(totalsOf(*child))
}

func (v *Value) setChild(s Step, x Value) {
	switch v.tag() {
	case tagObjectNode:
		v.object().set(s.Name, x)
	case tagObject:
		if _, i := v.findPacked(s.Name); i >= 0 {
			*v = v.splicePacked(i, i+1, member{s.Name, x})
		} else {
			*v = v.splicePacked(v.Len(), v.Len(), member{s.Name, x})
		}
	default:
		v.splice(s.Index, s.Index+1, []Value{x})
	}
}

func (v *Value) splice(i, j int, insert []Value) {
	if v.isNode() {
		v.array().splice(i, j, insert)
		return
	}
	children := make([]member, len(insert))
	for n, x := range insert {
		children[n].value = x
	}
	*v = v.splicePacked(i, j, children...)
}

func (v *Value) deleteMember(name string) {
	if v.isNode() {
		if i := v.object().find(name); i >= 0 {
			v.object().delete(i)
		}
	} else if _, i := v.findPacked(name); i >= 0 {
		*v = v.splicePacked(i, i+1)
	}
}

// deleteElements takes ascending positions.
func (v *Value) deleteElements(positions []int) {
	for ; len(positions) > 0 && !v.isNode(); positions = positions[:len(positions)-1] {
		last := positions[len(positions)-1]
		*v = v.splicePacked(last, last+1)
	}
	if len(positions) > 0 {
		v.array().deleteAll(positions)
	}
}
