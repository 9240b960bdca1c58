package jsondoc

import "sync/atomic"

// A Version identifies the content of a value: values with equal versions are equal. It keeps the value's memory alive.
type Version struct {
	value Value
	stamp uint64
}

var lastStamp atomic.Uint64

// Version takes constant time. A child of a node keeps its version while other parts of the document are edited.
// Like an edit, the call needs exclusive access to the document.
func (v Value) Version() Version {
	var t *totals
	switch v.tag() {
	case tagArrayNode:
		t = &v.array().totals
	case tagObjectNode:
		t = &v.object().totals
	default:
		return Version{value: v} // it is immutable
	}
	if t.stamp == 0 {
		t.stamp = lastStamp.Add(1)
	}
	return Version{v, t.stamp}
}
