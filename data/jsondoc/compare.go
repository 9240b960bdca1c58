package jsondoc

import "cmp"

// CompareNumbers orders two numbers: two integers exactly, and otherwise as floats.
func CompareNumbers(a, b Value) int {
	switch ta, tb := a.tag(), b.tag(); {
	case ta == tagFloat || tb == tagFloat:
		return cmp.Compare(a.Float(), b.Float())
	case ta != tb:
		return cmp.Compare(ta, tb) // every tagUint is above every tagInt
	}
	return cmp.Compare(int64(a.n), int64(b.n)) // right for two tagUint as well, which both have the high bit
}

// Equal reports whether two values are the same, apart from the order of members. 1 and 1.0 differ.
func Equal(a, b Value) bool { return equal(a, b, false) }

// Equivalent is Equal with numbers compared by CompareNumbers.
func Equivalent(a, b Value) bool { return equal(a, b, true) }

func equal(a, b Value, anyNumber bool) bool {
	switch {
	case a.IsNumber() && b.IsNumber():
		return (anyNumber || a.Kind() == b.Kind()) && CompareNumbers(a, b) == 0
	case a.Kind() != b.Kind() || a.Len() != b.Len():
		return false
	}
	for step, x := range a.eachChild {
		if y, ok := b.Child(step); !ok || !equal(x, y, anyNumber) {
			return false
		}
	}
	return a.Bool() == b.Bool() && a.Str() == b.Str()
}
