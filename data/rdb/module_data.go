package rdb

import (
	"encoding/binary"
	"math"
)

// ModuleData reads the items that a module has saved outside keys. Once an item is not of the requested
// kind, or the file fails, all methods return zero values.
type ModuleData struct {
	// Type is the name of the module's data type, and Version that of its encoding.
	Type    string
	Version int

	p         *passer
	maxString uint64
	next      uint64 // the kind of the next item
	mismatch  bool
}

// OK reports whether every read has succeeded.
func (m *ModuleData) OK() bool { return !m.mismatch && m.p.err == nil }

// More reports whether another item can be read.
func (m *ModuleData) More() bool { return m.OK() && m.next != moduleEnd }

func (m *ModuleData) item(expected bool, read func()) {
	if m.mismatch = m.mismatch || !expected; m.OK() {
		read()
		m.next = m.p.length()
	}
}

// Uint reads an integer.
func (m *ModuleData) Uint() (n uint64) {
	m.item(m.next == moduleUnsigned || m.next == moduleSigned, func() { n = m.p.length() })
	return n
}

// Double reads a 64-bit float.
func (m *ModuleData) Double() (f float64) {
	m.item(m.next == moduleDouble, func() {
		var b []byte
		if b, m.p.err = m.p.in.next(8); m.p.err == nil {
			f = math.Float64frombits(binary.LittleEndian.Uint64(b))
		}
	})
	return f
}

// Text reads a string.
func (m *ModuleData) Text() (s string) {
	m.item(m.next == moduleString, func() {
		var b []byte
		b, m.p.err = m.p.in.str(m.maxString)
		s = string(b)
	})
	return s
}

// skipRest passes the remaining items, and reports whether any is other than the number 0.
func (m *ModuleData) skipRest() (used bool) {
	for ; m.next != moduleEnd; m.next = m.p.length() {
		used = m.p.moduleItem(m.next) || used
	}
	return used
}
