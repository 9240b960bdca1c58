package flags

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/pflag"
	"go.yaml.in/yaml/v3"

	"github.com/redoubtdb/redoubt/internal/config"
)

// normalizeBool normalizes the value of a boolean flag, which accepts yes, no, on, off, true and false in any case. f is
// nil for a flag that only newer versions have.
func normalizeBool(f *pflag.Flag, text string) string {
	var on bool
	switch strings.ToLower(text) {
	case "yes", "on", "true":
		on = true
	case "no", "off", "false":
	default:
		return text
	}
	switch {
	case f == nil:
		return text
	case f.Value.Type() == "bool":
		return strconv.FormatBool(on)
	case !isTextOf(f, config.TypeWord) || !settingOf(f).Kind.IsSwitch():
		return text
	case on:
		return "yes"
	}
	return "no"
}

// FileValue converts an entry to the text that its flag parses. Strings are unchanged. Numbers may use any YAML
// notation (1e4, 1_000), except a leading zero, which is ambiguous. f is nil for a flag that only newer versions
// have.
func FileValue(f *pflag.Flag, s FileEntry) (string, error) {
	text := normalizeValue(f, s.text())
	if f == nil || s.value.Kind != yaml.ScalarNode || !isNumber(f) || s.value.Style&(yaml.SingleQuotedStyle|yaml.DoubleQuotedStyle) != 0 {
		return text, nil
	}
	if digits := strings.TrimLeft(text, "+-"); len(digits) > 1 && digits[0] == '0' && digits[1] >= '0' && digits[1] <= '9' {
		return "", fmt.Errorf("%s has a leading zero, which is ambiguous: write %s", text, orZero(strings.TrimLeft(digits, "0")))
	}
	if s.value.Tag != "!!int" && s.value.Tag != "!!float" {
		return text, nil
	}
	var n float64
	var whole int64
	switch {
	case s.value.Decode(&whole) == nil:
		return strconv.FormatInt(whole, 10), nil
	case s.value.Decode(&n) == nil && n == float64(int64(n)):
		return strconv.FormatInt(int64(n), 10), nil
	}
	return text, nil
}

func orZero(digits string) string {
	if digits == "" {
		return "0"
	}
	return digits
}

// isNumber reports a flag for a number or an amount.
func isNumber(f *pflag.Flag) bool {
	switch f.Value.Type() {
	case "int", "uint64", "size":
		return true
	}
	return isTextOf(f, config.TypeSize)
}
