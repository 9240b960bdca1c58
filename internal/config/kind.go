package config

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/redoubtdb/redoubt/internal/text/bytesize"
)

// Type is the broad class of a setting's values. It decides how a flag reads and prints them.
type Type int

// The types.
const (
	TypeText      Type = iota // free text, or text with a syntax of its own
	TypeSecret                // text that is never shown
	TypeFile                  // a path
	TypeList                  // items separated by commas
	TypeWord                  // one of Kind.Words, in any case
	TypeInteger               // a whole number
	TypeSize                  // a number of bytes
	TypeDuration              // as time.ParseDuration reads it
	TypeRetention             // a duration that may also be written in days
)

// Kind says which values a setting accepts.
type Kind struct {
	Type     Type
	Words    []string // of TypeWord
	Min, Max int64    // of TypeInteger and TypeSize

	name  string                           // for the reference page
	parse func(text string) (Value, error) // nil: any text is accepted here
	// validate replaces parse in Validate, for a syntax that a node parses where it uses the value.
	validate func(text string) error
}

// Value is a parsed value.
type Value struct {
	Text string // as CONFIG GET shows it
	Int  int64  // of a number, a size or a duration; negative for a percentage; 1 for yes
}

// On reports whether a Switch is yes.
func (v Value) On() bool { return v.Int != 0 }

func number(n int64) Value { return Value{strconv.FormatInt(n, 10), n} }

// Parse reads a value in the notation of CONFIG SET. The error is worded as Redis words it.
func (k Kind) Parse(text string) (Value, error) {
	if k.parse == nil {
		return Value{Text: text}, nil
	}
	return k.parse(text)
}

// Validate accepts what Parse accepts. The error says what was expected and quotes the value.
func (k Kind) Validate(text string) error {
	parse := k.validate
	if parse == nil {
		parse = func(text string) error { _, err := k.Parse(text); return err }
	}
	err := parse(text)
	if bad, ok := errors.AsType[invalid](err); ok && bad.want != "" {
		return fmt.Errorf("must be %s, not %q", bad.want, text)
	}
	return err
}

// IsSwitch reports whether yes and no are among the kind's words.
func (k Kind) IsSwitch() bool {
	return slices.Contains(k.Words, "yes") && slices.Contains(k.Words, "no")
}

// invalid is the reason why a value is rejected.
type invalid struct {
	redis string // the end of Redis's reply to CONFIG SET
	want  string // completes "must be"; "": use Redis's words everywhere
}

func (e invalid) Error() string { return e.redis }

// Kinds whose values are checked by the code that uses them.
var (
	text     = Kind{name: "string"}
	address  = Kind{name: "host:port"}
	secret   = Kind{Type: TypeSecret, name: "secret"}
	file     = Kind{Type: TypeFile, name: "path"}
	list     = Kind{Type: TypeList, name: "list"}
	duration = Kind{Type: TypeDuration, name: "duration"}
)

// textOf is text that the reference page describes as name.
func textOf(name string) Kind { return Kind{name: name} }

// Switch is yes or no.
var Switch = Kind{Type: TypeWord, Words: []string{"yes", "no"}, name: "yes or no", parse: func(v string) (Value, error) {
	switch strings.ToLower(v) {
	case "yes":
		return Value{"yes", 1}, nil
	case "no":
		return Value{"no", 0}, nil
	}
	return Value{}, invalid{"argument must be 'yes' or 'no'", "yes or no"}
}}

// oneOf is one of some words, which are listed in Redis's order.
func oneOf(words ...string) Kind {
	listed := strings.Join(words, ", ")
	return Kind{Type: TypeWord, Words: words, name: listed, parse: func(v string) (Value, error) {
		if v = strings.ToLower(v); slices.Contains(words, v) {
			return Value{Text: v}, nil
		}
		return Value{}, invalid{"argument(s) must be one of the following: " + listed, "one of " + listed}
	}}
}

const (
	maxInt  = math.MaxInt32
	maxLong = math.MaxInt64
)

// Integer is a whole number from lo to hi.
func Integer(lo, hi int64) Kind {
	want := fmt.Sprintf("a whole number between %d and %d", lo, hi)
	name := "integer" + describeRange(lo, hi, func(n int64) string { return strconv.FormatInt(n, 10) })
	return Kind{Type: TypeInteger, Min: lo, Max: hi, name: name, parse: func(v string) (Value, error) {
		n, err := strconv.ParseInt(v, 10, 64)
		if err != nil {
			return Value{}, invalid{"argument couldn't be parsed into an integer", want}
		}
		return inRange(n, lo, hi, want)
	}}
}

// Size is a number of bytes from lo to hi. Parse accepts Redis's units only, so that CONFIG SET answers as Redis
// does and nodes of every version accept the values of a parameter group.
func Size(lo, hi int64) Kind {
	name := "size"
	if lo > 0 || hi < maxLong {
		name += describeRange(lo, hi, func(n int64) string { return strings.Replace(strings.ToLower(bytesize.Size(n).String()), "ib", "b", 1) })
	}
	return Kind{Type: TypeSize, Min: lo, Max: hi, name: name, parse: func(v string) (Value, error) {
		n, err := bytesize.ParseRedis(v)
		if err != nil {
			return Value{}, invalid{"argument must be a memory value", "an amount of memory such as 64mb"}
		}
		return inRange(int64(n), lo, hi, fmt.Sprintf("between %d and %d bytes", lo, hi))
	}}
}

// Common kinds.
var (
	size      = Size(0, maxLong)
	count     = Integer(0, maxInt)
	longCount = Integer(0, maxLong)
	port      = Integer(0, 65535)
)

func inRange(n, lo, hi int64, want string) (Value, error) {
	if n < lo || n > hi {
		return Value{}, invalid{fmt.Sprintf("argument must be between %d and %d inclusive", lo, hi), want}
	}
	return number(n), nil
}

func describeRange(lo, hi int64, format func(int64) string) string {
	if hi == maxLong {
		return ", at least " + format(lo)
	}
	return ", " + format(lo) + " to " + format(hi)
}

// then returns k with a further step after parsing.
func (k Kind) then(step func(Value) (Value, error)) Kind {
	first := k
	k.parse = func(text string) (Value, error) {
		v, err := first.Parse(text)
		if err != nil {
			return Value{}, err
		}
		return step(v)
	}
	return k
}

// clamped moves a number into the range from lo to hi without an error, as Redis does for some settings.
func (k Kind) clamped(lo, hi int64) Kind {
	return k.then(func(v Value) (Value, error) { return number(min(max(v.Int, lo), hi)), nil })
}

// emptyIsZero reads an empty value as 0, as Redis does for sizes.
func (k Kind) emptyIsZero() Kind {
	first := k
	k.parse = func(text string) (Value, error) { return first.Parse(cmp.Or(text, "0")) }
	return k
}
