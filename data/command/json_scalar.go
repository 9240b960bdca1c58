package command

import (
	"math"
	"math/big"
	"strings"

	"github.com/redoubtdb/redoubt/data/jsondoc"
	"github.com/redoubtdb/redoubt/data/jsonpath"
	"github.com/redoubtdb/redoubt/data/libm"
)

var (
	wordJSONTOGGLE    = []byte("JSON.TOGGLE")
	wordJSONSTRAPPEND = []byte("JSON.STRAPPEND")
)

func jsonToggle(c *Ctx) error {
	if len(c.Args) != 3 && !c.valkeyClient() {
		return wrongArity(c.Cmd)
	}
	path, err := c.optionalPath(c.Args[2:])
	if err != nil {
		return err
	}
	u := jsonUpdate{kind: jsondoc.Bool, noMatch: errJSONNoPath + " or not a bool",
		apply: func(e *jsonEdit, root jsondoc.Editor, at jsondoc.Pointer, v jsondoc.Value) jsonResult {
			v = jsondoc.NewBool(!v.Bool())
			root.Set(at, v)
			e.effect(wordJSONTOGGLE, at)
			return jsonResult{v, true}
		}}
	return u.answer(c, path, func(c *Ctx, v jsondoc.Value) {
		switch {
		case c.isLegacy(path):
			c.Out.BulkString(v.String())
		case v.Bool():
			c.Out.Int(1)
		default:
			c.Out.Int(0)
		}
	})
}

func jsonStrAppend(c *Ctx) error {
	if len(c.Args) > 4 {
		return wrongArity(c.Cmd)
	}
	path, text := wordLegacyRoot, c.Args[len(c.Args)-1]
	if len(c.Args) == 4 {
		path = c.Args[2]
	}
	suffix, err := jsondoc.Parse(text)
	if err != nil {
		return err
	}
	const longerLength = 4 // the encoding of the length may grow too
	u := jsonUpdate{kind: jsondoc.String, noMatch: errJSONNoPath + " or not a string",
		growth: len(suffix.Str()) + longerLength, argBytes: len(text),
		check: func(_ jsondoc.Value, m jsonpath.Match) error {
			if c.fromValkey() && (strings.ContainsRune(m.Value.Str(), 0) || strings.ContainsRune(suffix.Str(), 0)) {
				return errValkeyResult
			}
			if suffix.Kind() != jsondoc.String {
				return errJSONExpected(jsondoc.String)
			}
			return nil
		},
		apply: func(e *jsonEdit, root jsondoc.Editor, at jsondoc.Pointer, v jsondoc.Value) jsonResult {
			joined := strings.Join([]string{v.Str(), suffix.Str()}, "") // always a new allocation, unlike +
			root.Set(at, jsondoc.NewString(joined))
			e.effect(wordJSONSTRAPPEND, at, text)
			return jsonCount(len(joined))
		}}
	return u.answer(c, path, (*Ctx).replyJSONScalar)
}

// jsonArithmetic is an operation on two integers, which reports overflow, and on any other two numbers.
type jsonArithmetic struct {
	integers func(a, b int64) (int64, bool)
	floats   func(a, b float64) float64
	wide     func(result, a, b *big.Int) *big.Int // see calculateWide; it returns nil for an overflow
}

var (
	jsonAdd = jsonArithmetic{
		func(a, b int64) (int64, bool) { return a + b, (a+b > a) == (b > 0) },
		func(a, b float64) float64 { return a + b },
		(*big.Int).Add,
	}
	jsonMultiply = jsonArithmetic{multiplyInts, func(a, b float64) float64 { return a * b }, (*big.Int).Mul}
	jsonPower    = jsonArithmetic{powerOfInt, libm.Pow, widePower}
)

func multiplyInts(a, b int64) (int64, bool) {
	return a * b, a == 0 || a*b/a == b && (a != -1 || b != math.MinInt64)
}

func powerOfInt(base, exponent int64) (n int64, ok bool) {
	if exponent < 0 || exponent > math.MaxUint32 {
		return 0, false
	}
	for n, ok = 1, true; ok && exponent > 0; exponent /= 2 {
		if exponent%2 == 1 {
			n, ok = multiplyInts(n, base)
		}
		if ok && exponent > 1 {
			base, ok = multiplyInts(base, base)
		}
	}
	return n, ok
}

func (op jsonArithmetic) calculate(a, b jsondoc.Value) (jsondoc.Value, error) {
	x, xIsInt := a.Int()
	y, yIsInt := b.Int()
	switch {
	case !b.IsNumber():
		return a, errJSONOperand
	case xIsInt && yIsInt:
		if n, ok := op.integers(x, y); ok {
			return jsondoc.NewInt(n), nil
		}
		return a, errJSONOverflow
	}
	f := op.floats(a.Float(), b.Float())
	if math.IsInf(f, 0) || math.IsNaN(f) {
		return a, errJSONNotFinite
	}
	return jsondoc.NewFloat(f), nil
}

// run logs each result as JSON.SET.
func (op jsonArithmetic) run(c *Ctx) error {
	operand, err := jsondoc.Parse(c.Args[3])
	if c.valkeyClient() && (err != nil || !operand.IsNumber()) {
		return errJSONOperand
	}
	if err != nil {
		return err
	}
	var arrays integerArrays
	calculate := func(root jsondoc.Value, at jsondoc.Pointer, v jsondoc.Value) (jsondoc.Value, error) {
		if c.likeValkey() {
			return op.calculateLikeValkey(v, operand, c.Cmd.Name == "json.numincrby")
		}
		result, err := op.calculate(v, operand)
		if (err != nil || result.Kind() == jsondoc.Float) && v.Kind() == jsondoc.Integer && operand.Kind() == jsondoc.Integer && arrays.hold(root, at) {
			return op.calculateWide(v, operand)
		}
		return result, err
	}
	const numberSize = 11 // the most that a number takes
	u := jsonUpdate{kind: jsondoc.Float, noMatch: errJSONNoPath + " or does not contains a number",
		growth: numberSize, argBytes: numberSize,
		check: func(root jsondoc.Value, m jsonpath.Match) error {
			_, err := calculate(root, m.At, m.Value)
			return err
		},
		apply: func(e *jsonEdit, root jsondoc.Editor, at jsondoc.Pointer, v jsondoc.Value) jsonResult {
			v, _ = calculate(*root.Value, at, v) // check has passed
			root.Set(at, v)
			e.effect(wordJSONSET, at, v.Append(nil))
			return jsonResult{v, true}
		}}
	single := c.isLegacy(c.Args[2]) && (c.Out.Proto < 3 || c.valkeyClient())
	results, err := u.run(c, c.Args[2], single)
	switch {
	case err != nil:
		return err
	case c.valkeyClient():
		c.Out.Bulk(valkeyNumbers(results, single))
	case c.Out.Proto >= 3:
		c.replyJSONResults(results, false, (*Ctx).replyJSONScalar)
	default:
		values := make([]jsondoc.Value, len(results))
		for i, r := range results {
			values[i] = r.value
		}
		c.replyJSONMatches(&jsondoc.Format{}, values, single)
	}
	return nil
}
