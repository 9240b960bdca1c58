package jsondoc

import "slices"

// Editor changes the document whose root it points to. The caller has checked that the locations
// exist and hold the right kinds, and that the result stays within MaxDepth and MaxSize.
type Editor struct {
	*Value
	Log Log // may be nil
}

// Set replaces the value at a location, or adds it as the last member of an existing object.
func (e Editor) Set(at Pointer, x Value) {
	v, log := e.Value, e.Log
	if len(at) == 0 {
		*v = x
		return
	}
	v.edit(log, at[:len(at)-1], func(parent *Value) { parent.setChild(log, at[len(at)-1], x) })
}

// Splice replaces the elements of an array from i up to j.
func (e Editor) Splice(at Pointer, i, j int, insert ...Value) {
	v, log := e.Value, e.Log
	v.edit(log, at, func(a *Value) { a.splice(log, i, j, insert) })
}

// Delete removes distinct children of an array or object, in one pass over an array.
func (e Editor) Delete(parent Pointer, children ...Step) {
	v, log := e.Value, e.Log
	v.edit(log, parent, func(c *Value) {
		if c.Kind() == Object {
			for _, s := range children {
				c.deleteMember(log, s.Name)
			}
			return
		}
		positions := make([]int, len(children))
		for i, s := range children {
			positions[i] = s.Index
		}
		slices.Sort(positions)
		c.deleteElements(log, positions)
	})
}

// Merge applies a JSON merge patch (RFC 7396) at a location. It copies what it takes from the patch.
func (e Editor) Merge(at Pointer, patch Value) {
	v, log := e.Value, e.Log
	v.edit(log, at, func(target *Value) { target.merge(log, patch) })
}

func (v *Value) merge(log Log, patch Value) {
	if patch.Kind() != Object {
		*v = patch.Clone()
		return
	}
	if v.Kind() != Object {
		*v = Empty(Object)
	}
	for step, change := range patch.eachChild {
		if change.Kind() == Null {
			v.deleteMember(log, step.Name)
			continue
		}
		if _, ok := v.Child(step); !ok {
			v.setChild(log, step, Value{})
		}
		Editor{v, log}.Merge(Pointer{step}, change)
	}
}

// edit lets fn change the value at a location, and updates the containers above it.
func (v *Value) edit(log Log, at Pointer, fn func(*Value)) {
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
		packed.edit(log, at[1:], fn)
		v.setChild(log, at[0], packed)
		return
	}
	saveChild(log, child, sums)
	old := *child
	sums.remove(totalsOf(*child))
	child.edit(log, at[1:], fn)
	sums.add(totalsOf(*child))
	if log != nil && *child != old {
		log.Replaced(old.Memory(), child.Memory())
	}
}

func (v *Value) setChild(log Log, s Step, x Value) {
	switch v.tag() {
	case tagObjectNode:
		v.object().set(log, s.Name, x)
	case tagObject:
		if _, i := v.findPacked(s.Name); i >= 0 {
			*v = v.splicePacked(i, i+1, member{s.Name, x})
		} else {
			*v = v.splicePacked(v.Len(), v.Len(), member{s.Name, x})
		}
	default:
		v.splice(log, s.Index, s.Index+1, []Value{x})
	}
}

func (v *Value) splice(log Log, i, j int, insert []Value) {
	if v.isNode() {
		v.array().splice(log, i, j, insert)
		return
	}
	children := make([]member, len(insert))
	for n, x := range insert {
		children[n].value = x
	}
	*v = v.splicePacked(i, j, children...)
}

func (v *Value) deleteMember(log Log, name string) {
	if v.isNode() {
		if i := v.object().find(name); i >= 0 {
			v.object().delete(log, i)
		}
	} else if _, i := v.findPacked(name); i >= 0 {
		*v = v.splicePacked(i, i+1)
	}
}

// deleteElements takes ascending positions.
func (v *Value) deleteElements(log Log, positions []int) {
	for ; len(positions) > 0 && !v.isNode(); positions = positions[:len(positions)-1] {
		last := positions[len(positions)-1]
		*v = v.splicePacked(last, last+1)
	}
	if len(positions) > 0 {
		v.array().deleteAll(log, positions)
	}
}
