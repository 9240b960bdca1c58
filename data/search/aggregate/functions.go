package aggregate

import (
	"math"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/redoubtdb/redoubt/data/libm"
)

// maxSplitParts is the number of parts after which split stops, as in Redis.
const maxSplitParts = 1024

type function struct {
	minArgs, maxArgs int
	compile          func(name string, args []expression) expression
}

var functions = map[string]function{
	"exists": {1, 1, exists},
	"case":   {3, 3, choose},

	"abs":   numeric(math.Abs),
	"ceil":  numeric(math.Ceil),
	"exp":   numeric(libm.Exp),
	"floor": numeric(math.Floor),
	"log":   numeric(libm.Log),
	"log2":  numeric(libm.Log2),
	"sqrt":  numeric(math.Sqrt),

	"lower":      changeCase(unicode.ToLower),
	"upper":      changeCase(unicode.ToUpper),
	"strlen":     eager(1, 1, func(a *operands) Value { return Number(float64(len(a.text(0)))) }),
	"startswith": eager(2, 2, func(a *operands) Value { return boolean(strings.HasPrefix(a.text(0), a.text(1))) }),
	"contains":   eager(2, 2, contains),
	"substr":     eager(3, 3, substr),
	"split":      eager(1, 3, split),
	"format":     eager(1, MaxFields, format),
	"to_str":     eager(1, 1, func(a *operands) Value { return String(a.values[0].Text()) }),
	"to_number":  eager(1, 1, func(a *operands) Value { return Number(a.number(0)) }),

	"timefmt":     eager(1, 2, timefmt),
	"parsetime":   eager(2, 2, parsetime),
	"minute":      calendar(func(t time.Time) int64 { return t.Truncate(time.Minute).Unix() }),
	"hour":        calendar(func(t time.Time) int64 { return t.Truncate(time.Hour).Unix() }),
	"day":         calendar(func(t time.Time) int64 { return t.Truncate(24 * time.Hour).Unix() }),
	"month":       calendar(func(t time.Time) int64 { return time.Date(t.Year(), t.Month(), 1, 0, 0, 0, 0, time.UTC).Unix() }),
	"year":        calendar(func(t time.Time) int64 { return int64(t.Year()) }),
	"dayofweek":   calendar(func(t time.Time) int64 { return int64(t.Weekday()) }),
	"dayofmonth":  calendar(func(t time.Time) int64 { return int64(t.Day()) }),
	"dayofyear":   calendar(func(t time.Time) int64 { return int64(t.YearDay() - 1) }),
	"monthofyear": calendar(func(t time.Time) int64 { return int64(t.Month() - 1) }),
}

func call(name string, args []expression) (expression, error) {
	f, ok := functions[strings.ToLower(name)]
	switch {
	case !ok:
		return nil, errorf("Unknown function name '%.64s'", name)
	case len(args) >= f.minArgs && len(args) <= f.maxArgs:
		return f.compile(name, args), nil
	case f.minArgs == f.maxArgs:
		return nil, errorf("Function '%s' expects %d arguments, but got %d", name, f.minArgs, len(args))
	}
	return nil, errorf("Function '%s' expects between %d and %d arguments, but got %d", name, f.minArgs, f.maxArgs, len(args))
}

func exists(_ string, args []expression) expression {
	return func(r *run, columns []Value) (Value, error) {
		v, err := args[0](r, columns)
		if _, missing := err.(missingError); missing {
			return boolean(false), nil
		}
		return boolean(!v.absent()), err
	}
}

// choose evaluates only the branch that its condition selects.
func choose(_ string, args []expression) expression {
	return func(r *run, columns []Value) (Value, error) {
		condition, err := args[0](r, columns)
		switch {
		case err != nil:
			return Value{}, err
		case condition.truth():
			return args[1](r, columns)
		}
		return args[2](r, columns)
	}
}

// operands are the evaluated arguments of a call, and its first error.
type operands struct {
	function string
	values   []Value
	err      error
}

func (a *operands) fail(format string, args ...any) Value {
	if a.err == nil {
		a.err = errorf(a.function+": "+format, args...)
	}
	return Null()
}

func (a *operands) text(i int) string {
	if a.values[i].kind != KindString {
		a.fail("Invalid type for argument %d: expected a string", i+1)
	}
	return a.values[i].text
}

func (a *operands) optionalText(i int, otherwise string) string {
	if i >= len(a.values) {
		return otherwise
	}
	return a.text(i)
}

func (a *operands) number(i int) float64 {
	f, ok := a.values[i].Float()
	if !ok {
		a.fail("cannot convert string '%.64s' to a number", a.values[i].text)
	}
	return f
}

// eager returns a function that evaluates all of its arguments first.
func eager(minArgs, maxArgs int, apply func(*operands) Value) function {
	return function{minArgs, maxArgs, func(name string, args []expression) expression {
		return failIfMissing(func(r *run, columns []Value) (_ Value, err error) {
			a := operands{function: name, values: make([]Value, len(args))}
			var held int64
			defer func() { r.memory -= held }()
			for i, arg := range args {
				if a.values[i], err = arg(r, columns); err != nil {
					return Value{}, err
				}
				size := int64(len(a.values[i].text))
				held += size
				if err := r.hold(size); err != nil {
					return Value{}, err
				}
			}
			v := apply(&a)
			if a.err != nil {
				return Value{}, a.err
			}
			return v, r.spend(v.cost())
		})
	}}
}

// numeric returns a function that gives NaN for an argument that is not a number.
func numeric(apply func(float64) float64) function {
	return eager(1, 1, func(a *operands) Value {
		if f, ok := a.values[0].Float(); ok {
			return Number(apply(f))
		}
		return Number(math.NaN())
	})
}

// changeCase returns a function that maps characters, and keeps bytes that are not UTF-8.
func changeCase(to func(rune) rune) function {
	return eager(1, 1, func(a *operands) Value {
		if a.values[0].kind != KindString {
			return Null()
		}
		s := a.text(0)
		changed := make([]byte, 0, len(s))
		for i, c := range s {
			if c == utf8.RuneError && !strings.HasPrefix(s[i:], string(utf8.RuneError)) {
				changed = append(changed, s[i])
			} else {
				changed = utf8.AppendRune(changed, to(c))
			}
		}
		return String(string(changed))
	})
}

// contains counts occurrences, including overlapping ones, in linear time (Knuth, Morris and Pratt).
func contains(a *operands) Value {
	s, part := a.text(0), a.text(1)
	if part == "" {
		return Number(float64(len(s) + 1))
	}
	if !strings.Contains(s, part) {
		return Number(0)
	}
	fallback := make([]int32, len(part)+1) // for each prefix of part, its longest proper suffix that is a prefix too
	advance := func(matched int32, c byte) int32 {
		for matched > 0 && (int(matched) == len(part) || part[matched] != c) {
			matched = fallback[matched]
		}
		if part[matched] == c {
			matched++
		}
		return matched
	}
	for i := 1; i < len(part); i++ {
		fallback[i+1] = advance(fallback[i], part[i])
	}
	count, matched := 0, int32(0)
	for i := range len(s) {
		if matched = advance(matched, s[i]); int(matched) == len(part) {
			count++
		}
	}
	return Number(float64(count))
}

// substr counts bytes. A negative offset counts from the end, and a negative length leaves out that many bytes at the
// end, as in Redis.
func substr(a *operands) Value {
	s, offset, length := a.text(0), math.Trunc(a.number(1)), math.Trunc(a.number(2))
	if math.IsNaN(offset) || math.IsNaN(length) {
		return a.fail("the offset and the length must be numbers")
	}
	if offset < 0 {
		offset += float64(len(s))
	}
	s = s[int(min(max(offset, 0), float64(len(s)))):]
	if length < 0 {
		length += float64(len(s))
	}
	return String(strings.Clone(s[:int(min(max(length, 0), float64(len(s))))]))
}

// split cuts at any of the separators, strips the parts, and drops empty ones.
func split(a *operands) Value {
	var separates, strips [256]bool
	for _, c := range []byte(a.optionalText(1, ",")) {
		separates[c] = true
	}
	for _, c := range []byte(a.optionalText(2, " ")) {
		strips[c] = true
	}
	var parts []Value
	s := a.text(0)
	for start, end := 0, 0; end <= len(s) && len(parts) < maxSplitParts; end++ {
		if end < len(s) && !separates[s[end]] {
			continue
		}
		part := s[start:end]
		for part != "" && strips[part[0]] {
			part = part[1:]
		}
		for part != "" && strips[part[len(part)-1]] {
			part = part[:len(part)-1]
		}
		if start = end + 1; part != "" {
			parts = append(parts, String(strings.Clone(part)))
		}
	}
	return Array(parts...)
}

// expand replaces each directive of a pattern, a percent sign and one byte, with the text that directive returns.
func (a *operands) expand(pattern string, directive func(byte) string) Value {
	var out strings.Builder
	for pattern != "" && a.err == nil {
		literal, rest, found := strings.Cut(pattern, "%")
		text := ""
		switch {
		case !found:
		case rest == "":
			return a.fail("Bad format string!")
		case rest[0] == '%':
			text, rest = "%", rest[1:]
		default:
			text, rest = directive(rest[0]), rest[1:]
		}
		if out.Len()+len(literal)+len(text) > MaxFormattedSize {
			return a.fail("the result exceeds the limit of %d bytes", MaxFormattedSize)
		}
		out.WriteString(literal)
		out.WriteString(text)
		pattern = rest
	}
	return String(out.String())
}

func format(a *operands) Value {
	args := a.values[1:]
	return a.expand(a.text(0), func(directive byte) string {
		switch {
		case directive != 's':
			return a.fail("Unknown format specifier passed: %%%c", directive).text
		case len(args) == 0:
			return a.fail("Not enough arguments for format").text
		}
		v := args[0]
		if args = args[1:]; v.kind == KindNull {
			return "(null)"
		}
		return v.Text()
	})
}
