// Package bytesize reads and writes amounts of bytes as people write them: 8MiB,
// 256mb, 1000.
package bytesize

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"unicode"
)

// Size is an amount of bytes. It is a flag's value (pflag.Value) and text in JSON.
type Size int64

type unit struct {
	name   string
	factor int64
	redis  bool // Redis accepts it too
}

// units are matched in this order. The first four are the ones that are printed.
var units = []unit{
	{"TiB", 1 << 40, false}, {"GiB", 1 << 30, false}, {"MiB", 1 << 20, false}, {"KiB", 1 << 10, false},
	{"tb", 1 << 40, false}, {"gb", 1 << 30, true}, {"mb", 1 << 20, true}, {"kb", 1 << 10, true},
	{"t", 1e12, false}, {"g", 1e9, true}, {"m", 1e6, true}, {"k", 1e3, true},
	{"b", 1, true}, {"", 1, true},
}

// Parse reads a size such as "8MiB", "256mb" or "1000", in any case. As in redis.conf, kb is 1024 and k is 1000.
func Parse(s string) (Size, error) {
	n, _, err := parse(s)
	return n, err
}

// maxRedis is the largest size that ParseRedis accepts.
const maxRedis = 1 << 62

// ParseRedis is Parse restricted to the notation of Redis's CONFIG SET: no spaces, no unit above gb, and no KiB,
// MiB or GiB. A size that it accepts has the same value for Parse.
func ParseRedis(s string) (Size, error) {
	n, u, err := parse(s)
	switch {
	case err != nil, !u.redis, strings.ContainsFunc(s, unicode.IsSpace):
		return 0, fmt.Errorf("%q is not a size such as 256mb", s)
	case n > maxRedis:
		return 0, fmt.Errorf("%q is too large", s)
	}
	return n, nil
}

func parse(s string) (Size, unit, error) {
	lower := strings.ToLower(strings.TrimSpace(s))
	for _, u := range units {
		digits, ok := strings.CutSuffix(lower, strings.ToLower(u.name))
		if !ok {
			continue
		}
		n, err := strconv.ParseInt(strings.TrimSpace(digits), 10, 64)
		if err != nil || n < 0 {
			break
		}
		if n > math.MaxInt64/u.factor {
			return 0, u, fmt.Errorf("%q is too large", s)
		}
		return Size(n * u.factor), u, nil
	}
	return 0, unit{}, fmt.Errorf("%q is not a size such as 8MiB or 256mb", s)
}

// String is the shortest form that Parse reads back as s.
func (s Size) String() string {
	n := int64(s)
	for _, u := range units[:4] {
		if n > 0 && n%u.factor == 0 {
			return strconv.FormatInt(n/u.factor, 10) + u.name
		}
	}
	return strconv.FormatInt(n, 10)
}

// Human is s to three digits, for people.
func (s Size) Human() string {
	n := int64(s)
	for _, u := range units[:4] {
		if n >= u.factor {
			v := float64(n) / float64(u.factor)
			decimals := 2
			switch {
			case v >= 99.95:
				decimals = 0
			case v >= 9.995:
				decimals = 1
			}
			return strconv.FormatFloat(v, 'f', decimals, 64) + " " + u.name
		}
	}
	return strconv.FormatInt(n, 10) + " B"
}

// Set implements pflag.Value.
func (s *Size) Set(text string) error {
	n, err := Parse(text)
	if err == nil {
		*s = n
	}
	return err
}

// Type names the value in help texts.
func (s *Size) Type() string { return "size" }

// MarshalText implements encoding.TextMarshaler.
func (s Size) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (s *Size) UnmarshalText(text []byte) error { return s.Set(string(text)) }
