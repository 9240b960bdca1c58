package command

import (
	"math/big"

	"github.com/redoubtdb/redoubt/data/jsondoc"
)

// In an array that has only integers, RedisJSON calculates exactly from -2^63 to 2^64-1. Elsewhere it does so only
// with signed 64-bit integers.

// integerArrays remembers, by location, which arrays of a document have only integers.
type integerArrays map[string]bool

// hold reports whether a location is an element of such an array.
func (known *integerArrays) hold(root jsondoc.Value, at jsondoc.Pointer) bool {
	last := len(at) - 1
	if last < 0 || at[last].IsName() {
		return false
	}
	name := string(at[:last].Append(nil))
	if is, seen := (*known)[name]; seen {
		return is
	}
	array, is := root.At(at[:last])
	for _, element := range array.Elements() {
		is = is && element.Kind() == jsondoc.Integer
	}
	if *known == nil {
		*known = integerArrays{}
	}
	(*known)[name] = is
	return is
}

// calculateWide is calculate for an element of such an array and another integer.
func (op jsonArithmetic) calculateWide(a, b jsondoc.Value) (jsondoc.Value, error) {
	var x, y big.Int
	x.SetString(a.String(), 10)
	y.SetString(b.String(), 10)
	switch n := op.wide(new(big.Int), &x, &y); {
	case n == nil:
	case n.IsInt64():
		return jsondoc.NewInt(n.Int64()), nil
	case n.IsUint64():
		return jsondoc.NewUint(n.Uint64()), nil
	}
	return a, errJSONOverflow
}

func widePower(result, base, exponent *big.Int) *big.Int {
	if !exponent.IsUint64() || exponent.Uint64() >= 64 {
		return nil
	}
	return result.Exp(base, exponent, nil)
}
