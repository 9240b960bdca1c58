package rdb

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"

	"github.com/redoubtdb/redoubt/data/jsondoc"
	"github.com/redoubtdb/redoubt/data/keyspace"
)

// The versions of the module type ReJSON-RL, which RedisJSON and valkey-json share.
const (
	jsonNodes   = 0 // one module item after the other: RedisJSON 1, and an option of valkey-json
	jsonIndexed = 2 // text, and the name of an index that no longer exists: previews of RedisJSON 2
	jsonText    = 3 // text; the one that is written
	jsonCBOR    = 4 // RedisJSON 8.8

	// jsonTypeID is the packed name of the type, without a version.
	jsonTypeID = 0x45e25238df912c00
)

func (e *encoder) json(key []byte, ref keyspace.Ref) {
	e.key(typeModule, key)
	e.out.length(jsonTypeID | jsonText)
	e.out.length(moduleString)
	text := ref.JSON().Root().Append(e.packed[:0])
	if e.out.str(text); cap(text) <= scratchKeep {
		e.packed = text
	}
	e.out.length(moduleEnd)
}

// IsJSONDump reports whether a dump claims to be that of a JSON document.
func IsJSONDump(dump []byte) bool {
	s := skim{b: dump}
	return s.byte() == typeModule && typeName(s.length()) == keyspace.JSONTypeName
}

// json passes the value of a module if it is a document in one string. A run cannot leave out one that
// turns out to be unsupported, so none is passed if that is asked for.
func (s *skim) json() {
	if id := s.length(); !s.skipping && (id == jsonTypeID|jsonText || id == jsonTypeID|jsonCBOR) && s.length() == moduleString {
		if s.str(); s.length() == moduleEnd {
			return
		}
	}
	s.odd = s.odd || !s.short
}

// json reads a document. One that it cannot read or hold is unsupported, with the reason.
func (d *decoder) json(p *passer, version uint64) error {
	if d.skip != nil || version < jsonText { // no run has taken it
		d.interrupt()
	}
	r := &moduleReader{passer: p, maxString: d.maxString}
	var root jsondoc.Value
	var err error
	switch version {
	case jsonText, jsonIndexed:
		root, err = jsondoc.Parse(r.string())
	case jsonCBOR:
		root, err = parseCBOR(r.string())
	case jsonNodes:
		if root, err = jsondoc.Parse(r.appendNode(nil, 0)); r.tooDeep {
			err = jsondoc.ErrTooDeep
		}
	default:
		p.module()
		return d.leaveValue(p, fmt.Sprintf("%s in encoding version %d", ModuleValues(keyspace.JSONTypeName), version))
	}
	more := !r.ended && p.module()
	switch {
	case p.err != nil:
		return p.err
	case r.unexpected || more && version != jsonIndexed && !r.tooDeep:
		return d.leaveValue(p, ModuleValues(keyspace.JSONTypeName))
	case err != nil:
		return d.leaveValue(p, UnreadableJSON(err))
	}
	return d.put(d.out.NewJSON(root))
}

// UnreadableJSON is Skipped.What for a document that failed to parse with an error.
func UnreadableJSON(err error) string {
	switch {
	case errors.Is(err, jsondoc.ErrTooDeep):
		return fmt.Sprintf("JSON documents nested deeper than %d levels", jsondoc.MaxDepth)
	case errors.Is(err, jsondoc.ErrTooLarge):
		return fmt.Sprintf("JSON documents larger than %d MiB", jsondoc.MaxSize>>20)
	}
	return "JSON documents that are malformed or not in UTF-8"
}

// moduleReader reads the items of a module's value. It passes one of another kind than expected, and reads no more.
type moduleReader struct {
	*passer
	maxString  uint64
	unexpected bool
	ended      bool // the unexpected item was the end of the value
	tooDeep    bool
}

func (r *moduleReader) stopped() bool { return r.err != nil || r.unexpected || r.tooDeep }

// expect reads the kind of the next item, and reports whether it is one of these.
func (r *moduleReader) expect(kinds ...uint64) bool {
	if r.stopped() {
		return false
	}
	if kind := r.length(); !slices.Contains(kinds, kind) {
		if r.unexpected, r.ended = true, kind == moduleEnd; !r.ended {
			r.moduleItem(kind)
		}
	}
	return !r.stopped()
}

// integer accepts both kinds, because Redis saves signed numbers as unsigned ones.
func (r *moduleReader) integer() uint64 {
	if !r.expect(moduleSigned, moduleUnsigned) {
		return 0
	}
	return r.length()
}

// string is valid until the next read.
func (r *moduleReader) string() (s []byte) {
	if r.expect(moduleString) {
		s, r.err = r.in.str(r.maxString)
	}
	return s
}

func (r *moduleReader) double() float64 {
	var b []byte
	if r.expect(moduleDouble) {
		b, r.err = r.in.next(8)
	}
	if r.stopped() {
		return 0
	}
	return math.Float64frombits(binary.LittleEndian.Uint64(b))
}

// The kinds of nodes in version jsonNodes.
const (
	nodeNull = 1 << iota
	nodeString
	nodeFloat
	nodeInteger
	nodeBool
	nodeObject
	nodeArray
	nodeMember
)

// appendNode converts a value of version jsonNodes to text.
func (r *moduleReader) appendNode(dst []byte, depth int) []byte {
	switch kind := r.integer(); kind {
	case nodeNull:
		return append(dst, "null"...)
	case nodeString:
		return jsondoc.NewString(string(r.string())).Append(dst)
	case nodeFloat:
		return appendJSONFloat(dst, r.double())
	case nodeInteger:
		return strconv.AppendInt(dst, int64(r.integer()), 10)
	case nodeBool:
		return strconv.AppendBool(dst, string(r.string()) == "1")
	case nodeArray:
		return r.appendChildren(dst, jsondoc.Array, depth)
	case nodeObject:
		return r.appendChildren(dst, jsondoc.Object, depth)
	}
	r.unexpected = true
	return dst
}

func (r *moduleReader) appendChildren(dst []byte, kind jsondoc.Kind, depth int) []byte {
	r.tooDeep = r.tooDeep || depth == jsondoc.MaxDepth
	list := new(jsondoc.Format).Begin(kind, depth)
	for n := r.integer(); n > 0 && !r.stopped(); n-- {
		var name string
		if kind == jsondoc.Object {
			if r.integer() != nodeMember {
				r.unexpected = true
			}
			name = string(r.string())
		}
		dst = r.appendNode(list.Next(dst, name), depth+1)
	}
	return list.End(dst)
}

// appendJSONFloat writes null for what JSON has no number for, as RedisJSON does.
func appendJSONFloat(dst []byte, f float64) []byte {
	if math.IsInf(f, 0) || math.IsNaN(f) {
		return append(dst, "null"...)
	}
	return jsondoc.NewFloat(f).Append(dst)
}
