package flags

import (
	"errors"
	"fmt"
	"math/big"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	"github.com/redoubtdb/redoubt/internal/config"
	"github.com/redoubtdb/redoubt/internal/text/bytesize"
	"github.com/redoubtdb/redoubt/internal/text/moment"
	"github.com/redoubtdb/redoubt/internal/text/suggest"
)

var comma = regexp.MustCompile(`\s*,\s*`)

func isList(f *pflag.Flag) bool { return f.Value.Type() == "stringSlice" }

// normalizeValue converts a value as users type it to the form that its flag parses. Free text and unrecognized
// values are unchanged. f is nil for a flag that only newer versions have.
func normalizeValue(f *pflag.Flag, text string) string {
	switch text = normalizeBool(f, text); {
	case f == nil:
	case isList(f) && !strings.Contains(text, `"`) && strings.Trim(text, ", \t\r\n") != "": // an empty list may mean all, or no key
		return strings.TrimRight(comma.ReplaceAllString(strings.TrimSpace(text), ","), ",")
	case f.Value.Type() == "duration":
		return inGoNotation(text)
	case isTextOf(f, config.TypeWord):
		return strings.ToLower(text)
	case isTextOf(f, config.TypeSize) && strings.ContainsAny(text, "iItT "): // beyond Redis's units
		if n, err := bytesize.Parse(text); err == nil {
			return strconv.FormatInt(int64(n), 10)
		}
	}
	return text
}

// zeroUnits shortens what time.Duration prints: 168h0m0s becomes 168h.
var zeroUnits = strings.NewReplacer("h0m0s", "h", "m0s", "m")

// inGoNotation rewrites a duration such as "7d" or "30 min" for time.ParseDuration, which pflag uses. Any other text is unchanged.
func inGoNotation(text string) string {
	if _, err := time.ParseDuration(text); err == nil {
		return text
	}
	d, err := moment.ParseSpelled(text)
	if err != nil {
		return text // the flag reports it
	}
	return zeroUnits.Replace(d.String())
}

// NormalizeArgs returns args with flag values such as "7d" and "a, b" in the form that their flags parse.
func NormalizeArgs(root *cobra.Command, args []string) []string {
	cmd, _, err := root.Find(args)
	if err != nil {
		return args
	}
	args = slices.Clone(args)
	for i := 0; i < len(args) && args[i] != "--"; i++ {
		name, value, joined := strings.Cut(args[i], "=")
		f := cmd.Flags().Lookup(strings.TrimPrefix(name, "--"))
		if f == nil || !strings.HasPrefix(name, "--") || !joined && (f.NoOptDefVal != "" || i+1 == len(args)) {
			continue
		}
		before := name + "="
		if !joined {
			i++
			before, value = "", args[i]
		}
		// The shell has split "a, b".
		for isList(f) && strings.HasSuffix(value, ",") && i+1 < len(args) && !strings.HasPrefix(args[i+1], "-") {
			value += args[i+1]
			args = slices.Delete(args, i+1, i+2)
		}
		args[i] = before + normalizeValue(f, value)
	}
	return args
}

// expected describes the values of pflag's built-in types, whose own errors name Go functions.
var expected = map[string]string{
	"bool": "yes or no", "duration": "a duration with its unit, such as 500ms, 10s, 5m, 2h or 7d", "float64": "a number",
	"int": "a whole number", "int32": "a whole number", "int64": "a whole number",
	"uint": "a non-negative whole number", "uint32": "a non-negative whole number", "uint64": "a non-negative whole number",
	"stringSlice": "a list such as a,b", "intSlice": "a list of integers such as 1,2", "stringToString": "a list such as a=1,b=2",
}

// valueError says in plain words why a flag did not take a value, without the flag's name.
func valueError(err error) error {
	var bad *pflag.InvalidValueError
	switch {
	case !errors.As(err, &bad):
		return err
	case errors.Is(err, strconv.ErrRange) || overflows(bad.GetFlag().Value.Type(), bad.GetValue()):
		return fmt.Errorf("%q is too large", bad.GetValue())
	case expected[bad.GetFlag().Value.Type()] != "":
		return fmt.Errorf("%q is not %s", bad.GetValue(), expected[bad.GetFlag().Value.Type()])
	}
	return bad.Unwrap()
}

// overflows reports whether an integer flag can have refused a value only for its size. pflag does not give the reason.
func overflows(flagType, value string) bool {
	n, whole := new(big.Int).SetString(value, 0)
	return whole && (strings.HasPrefix(flagType, "int") || strings.HasPrefix(flagType, "uint") && n.Sign() > 0)
}

// ExplainError explains a command line that cannot be parsed.
func ExplainError(cmd *cobra.Command, err error) error {
	var bad *pflag.InvalidValueError
	var unknown *pflag.NotExistError
	switch {
	case errors.As(err, &bad):
		err = fmt.Errorf("--%s: %w", bad.GetFlag().Name, valueError(err))
	case errors.As(err, &unknown):
		// After an unknown subcommand, the flag is not the mistake.
		if args := cmd.Flags().Args(); cmd.HasSubCommands() && len(args) > 0 {
			if err := cmd.ValidateArgs(args); err != nil {
				return err
			}
		}

		var names []string
		cmd.Flags().VisitAll(func(f *pflag.Flag) {
			if !f.Hidden {
				names = append(names, f.Name)
			}
		})
		typed, _, _ := strings.Cut(unknown.GetSpecifiedShortnames(), "=") // one dash for two
		if typed == "" {
			typed = unknown.GetSpecifiedName()
		}
		if verb := cmd.Flag("api") != nil && cmd.Flag("store") != nil; verb && typed == "wait" {
			return usage.Errorf(cmd, "%w: omit it, because this command waits by default", err)
		}
		if typed == "dry-run" {
			return usage.Errorf(cmd, "%w: this command has no dry run, and nothing was changed", err)
		}
		if s := config.Lookup(typed); s != nil && (s.In(config.Group) || s.In(config.Tuning)) && cmd.Flag("set") != nil {
			return usage.Errorf(cmd, "%w, did you mean --set %s=VALUE?", err, s.Name)
		}
		if like := suggest.Nearest(typed, names); like != "" {
			return usage.Errorf(cmd, "%w, did you mean --%s?", err, like)
		}
	}
	return &usage.Error{Err: err, Cmd: cmd}
}
