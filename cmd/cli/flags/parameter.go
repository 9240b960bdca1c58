package flags

import (
	"strings"

	"github.com/spf13/pflag"

	"github.com/redoubtdb/redoubt/internal/config"
	"github.com/redoubtdb/redoubt/internal/text/bytesize"
)

// Canonical returns a value as a flag of set prints it, which that flag also parses. It sets the flag.
func Canonical(set *pflag.FlagSet, name, text string) (string, error) {
	f := set.Lookup(name)
	if err := set.Set(name, normalizeValue(f, text)); err != nil {
		return "", valueError(err)
	}
	if list, ok := f.Value.(pflag.SliceValue); ok {
		return strings.Join(list.GetSlice(), ","), nil
	}
	return f.Value.String(), nil
}

// ParameterValue converts what a flag would accept, such as 1GiB, 7d or true, to the notation of a cluster's
// parameters. Any other text is unchanged.
func ParameterValue(name, text string) string {
	switch s := config.Lookup(name); {
	case s == nil:
	case s.Kind.Type == config.TypeDuration:
		return inGoNotation(text)
	case s.Kind.Validate(text) == nil:
	case s.Kind.Type == config.TypeSize:
		if n, err := bytesize.Parse(text); err == nil {
			return strings.Replace(strings.ToLower(n.String()), "ib", "b", 1)
		}
	case s.Kind.IsSwitch():
		if on, known := map[string]bool{"true": true, "on": true, "false": false, "off": false}[strings.ToLower(text)]; known {
			return config.FormatSwitch(on)
		}
	}
	return text
}
