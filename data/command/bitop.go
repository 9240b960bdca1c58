package command

import (
	"slices"

	"github.com/redoubtdb/redoubt/data/bitmap"
	"github.com/redoubtdb/redoubt/data/keyspace"
)

// bitOperator is one of BITOP.
type bitOperator struct {
	name string
	// apply changes result, which begins as the first source, by the others.
	apply   func(result []byte, others [][]byte)
	alone   bool // it takes one source only
	several bool // it takes two or more
}

var bitOperators = []bitOperator{
	{name: "AND", apply: eachSource(bitmap.And)},
	{name: "OR", apply: eachSource(bitmap.Or)},
	{name: "XOR", apply: eachSource(bitmap.Xor)},
	{name: "NOT", alone: true, apply: func(result []byte, _ [][]byte) { bitmap.Not(result) }},
	{name: "DIFF", several: true, apply: onlyInFirst},
	{name: "DIFF1", several: true, apply: onlyInOthers},
	{name: "ANDOR", several: true, apply: inFirstAndOthers},
	{name: "ONE", apply: inExactlyOne},
}

func cmdBitOp(c *Ctx) {
	at := slices.IndexFunc(bitOperators, func(op bitOperator) bool { return EqualFold(c.Args[1], op.name) })
	if at < 0 {
		c.SyntaxError()
		return
	}
	op, dst, sources := &bitOperators[at], c.Args[2], c.Args[3:]
	switch {
	case op.alone && len(sources) != 1:
		c.Error(errorf("ERR BITOP %s must be called with a single source key.", op.name))
		return
	case op.several && len(sources) < 2:
		c.Error(errorf("ERR BITOP %s must be called with at least two source keys.", op.name))
		return
	}
	longest := 0
	for _, key := range sources {
		s, _, ok := c.readString(key)
		if !ok {
			return
		}
		longest = max(longest, len(s))
	}
	if longest == 0 {
		if c.db().Delete(dst) {
			c.Effect(wordDEL, dst)
			c.Changed(EventGeneric, "del", dst)
		}
		c.Out.Int(0)
		return
	}
	// Look-ups of the other keys may have deleted some, which ends the validity of
	// what was found before: so they are looked up again.
	values := make([][]byte, len(sources))
	for i, key := range sources {
		if ref, found := c.db().Lookup(key); found {
			values[i] = ref.Str()
		}
	}
	var result []byte
	if !slices.ContainsFunc(sources, func(key []byte) bool { return string(key) == string(dst) }) {
		result = c.db().ReuseString(dst, longest)
	}
	if result == nil {
		result = make([]byte, longest)
	}
	op.compute(result, values)
	c.EffectSelf()
	c.overwrites(dst)
	c.db().AdoptString(dst, result, keyspace.FormRaw)
	c.Changed(EventString, "set", dst)
	c.Out.Int(int64(longest))
}

// compute overwrites result, in blocks that stay in the processor's cache. It consumes sources.
func (op *bitOperator) compute(result []byte, sources [][]byte) {
	const blockPerSource = 4 << 10 // so that many short sources do not multiply the cost of a long one
	parts := make([][]byte, len(sources))
	for block := range slices.Chunk(result, len(sources)*blockPerSource) {
		for i, s := range sources {
			n := min(len(s), len(block))
			parts[i], sources[i] = s[:n], s[n:]
		}
		clear(block[copy(block, parts[0]):])
		op.apply(block, parts[1:])
	}
}

func eachSource(combine func(dst, src []byte)) func([]byte, [][]byte) {
	return func(result []byte, others [][]byte) {
		for _, s := range others {
			combine(result, s)
		}
	}
}

func onlyInFirst(result []byte, others [][]byte) {
	for _, s := range others {
		bitmap.Or(result, s)
		bitmap.Xor(result, s)
	}
}

func onlyInOthers(result []byte, others [][]byte) {
	bitmap.Not(result)
	inFirstAndOthers(result, others)
}

func inFirstAndOthers(result []byte, others [][]byte) {
	union := make([]byte, len(result))
	eachSource(bitmap.Or)(union, others)
	bitmap.And(result, union)
}

func inExactlyOne(result []byte, others [][]byte) {
	twice := make([]byte, len(result))
	for _, s := range others {
		for i, b := range s {
			twice[i] |= result[i] & b
		}
		bitmap.Or(result, s)
	}
	bitmap.Xor(result, twice)
}
