// Package datatype converts values of every type into commands and into JSON.
//
// One table describes the types. Imports, live restores, slot migration, the change stream and the key browser use it,
// so a new type needs a row here instead of a case in each of them.
//
// # Adding a type
//
// A new type needs changes in:
//
//   - data/keyspace: the value, its encoding name, memory accounting, defragmentation, both digests and the checksum;
//   - data/command: rows and handlers;
//   - data/rdb: the reader, the writer and DUMP;
//   - this package: a row;
//   - jobs/changes: deltas;
//   - jobs/importer/values: reading it without DUMP;
//   - wal/level: a format level, with golden data.
//
// The dispatcher, the log and replication do not change.
package datatype

import (
	"bytes"
	"slices"

	"github.com/redoubtdb/redoubt/data/keyspace"
)

// description is a row of the table of types.
type description struct {
	// length is the command that returns a value's Length, if there is one.
	length string

	// A collection is made by adder, from the arguments that each yields per element. They are valid during the call.
	adder     string
	each      func(ref keyspace.Ref, yield func(element ...[]byte) bool)
	unordered bool // each has another order in every process

	// Any other type has one command that makes it, whose arguments follow the key, and a way to go in pieces.
	command func(keyspace.Ref) (name string, args []Bytes, err error)
	pieces  func(*Writer, keyspace.Ref)

	// json returns what to marshal. A collection is given its sortedElements.
	json func(ref keyspace.Ref, elements []Bytes) any
}

var types = map[keyspace.Type]*description{
	keyspace.TypeString: {length: "STRLEN", command: stringCommand, pieces: (*Writer).string, json: stringJSON},
	keyspace.TypeList:   {length: "LLEN", adder: "RPUSH", each: eachOfList, json: elementsJSON},
	keyspace.TypeSet:    {length: "SCARD", adder: "SADD", each: eachOfSet, unordered: true, json: elementsJSON},
	keyspace.TypeZSet:   {length: "ZCARD", adder: "ZADD", each: eachOfZSet, json: zsetJSON},
	keyspace.TypeHash:   {length: "HLEN", adder: "HSET", each: eachOfHash, unordered: true, json: hashJSON},
	keyspace.TypeStream: {length: "XLEN", command: streamCommand, pieces: (*Writer).stream, json: streamJSON},
	keyspace.TypeJSON:   {command: documentCommand, pieces: (*Writer).document, json: documentJSON},
}

// Named reports whether TYPE can reply a name for an existing key. lengthCommand returns the Length of such a
// key, and is empty if no command does.
func Named(name string) (lengthCommand string, ok bool) {
	for t, d := range types {
		if t.String() == name {
			return d.length, true
		}
	}
	return "", false
}

// Length is the number of a value's elements, or of a string's bytes.
func Length(ref keyspace.Ref) int {
	if doc := ref.JSON(); doc != nil {
		return doc.Root().Len()
	}
	if o := ref.Object(); o != nil {
		return o.Len()
	}
	return len(ref.Str())
}

// sortedElements copies the arguments that make a collection, in an order that is the same in any process.
// It returns nil for other types.
func sortedElements(ref keyspace.Ref) []Bytes {
	d := types[ref.Type()]
	if d.each == nil {
		return nil
	}

	if !d.unordered {
		args := make([]Bytes, 0, Length(ref))
		d.each(ref, func(element ...[]byte) bool {
			for _, arg := range element {
				args = append(args, bytes.Clone(arg))
			}
			return true
		})
		return args
	}

	elements := make([][]Bytes, 0, Length(ref))
	d.each(ref, func(element ...[]byte) bool {
		own := make([]Bytes, len(element))
		for i, arg := range element {
			own[i] = bytes.Clone(arg)
		}
		elements = append(elements, own)
		return true
	})
	slices.SortFunc(elements, func(a, b []Bytes) int { return bytes.Compare(a[0], b[0]) })
	return slices.Concat(elements...)
}

func eachOfList(ref keyspace.Ref, yield func(...[]byte) bool) {
	it := ref.List().Iterate(true)
	for element, ok := it.Next(); ok && yield(element); element, ok = it.Next() {
	}
}

func eachOfSet(ref keyspace.Ref, yield func(...[]byte) bool) {
	ref.Set().Each(func(member []byte) bool { return yield(member) })
}

func eachOfZSet(ref keyspace.Ref, yield func(...[]byte) bool) {
	ref.ZSet().Each(func(member []byte, score float64) bool { return yield(scoreText(score), member) })
}

func eachOfHash(ref keyspace.Ref, yield func(...[]byte) bool) {
	ref.Hash().Each(func(field, value []byte) bool { return yield(field, value) })
}
