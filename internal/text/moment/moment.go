// Package moment reads points in time and durations as people type them or paste them from logs. It does not guess:
// text with two readings is an error that says why.
package moment

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// maxText is longer than any moment, and keeps other input out of messages.
const maxText = 96

// reason is an error that completes a sentence whose subject is the text.
type reason string

func (r reason) Error() string { return string(r) }

const errFormat reason = "is not a time in a supported format: write it as 2026-12-18T14:31:59Z, or relative to now, such as -10m or 2d"

// Parse reads a moment in one of these forms:
//
//   - "now", or a time before now: "-10m", "2d", "10 minutes ago"
//   - Unix time in seconds, milliseconds, microseconds or nanoseconds, optionally after "@"
//   - a date, a time of day, or both: RFC 3339, "26 Dec 2026 05:00", "yesterday 5pm", the output of date(1)
//
// A date alone means the start of that day. What the text omits (zone, date or year) is taken from now, so the result
// may be in the future.
func Parse(text string, now time.Time) (time.Time, error) {
	t, err := parse(text, now)
	if err != nil {
		return time.Time{}, fmt.Errorf("%.*q %w", maxText, text, err)
	}
	return t, nil
}

// IsRelative reports whether the moment that a text means depends on when it is read, as for "-10m" and "yesterday".
func IsRelative(text string) bool { return changesWith(text, 400*24*time.Hour) }

// IsAgo reports whether a text means a fixed time before now, and so the same in every time zone.
func IsAgo(text string) bool { return changesWith(text, time.Second) }

func changesWith(text string, passed time.Duration) bool {
	start := time.Unix(0, 0).UTC()
	one, oneErr := parse(text, start)
	other, otherErr := parse(text, start.Add(passed))
	return (oneErr == nil) != (otherErr == nil) || oneErr == nil && !one.Equal(other)
}

// Unrecognized reports whether Parse failed because the text looks like no time at all.
func Unrecognized(err error) bool { return errors.Is(err, errFormat) }

var pasted = strings.NewReplacer("−", "-", "–", "-", "‑", "-", "\ufeff", "", "\u200e", "")

func parse(text string, now time.Time) (time.Time, error) {
	s := strings.Trim(strings.Join(strings.Fields(pasted.Replace(text)), " "), `"'“”`)
	if strings.HasPrefix(s, "[") {
		s = strings.Trim(s, "[]")
	}
	switch {
	case s == "" || len(s) > maxText:
		return time.Time{}, errFormat
	case strings.EqualFold(s, "now"):
		return now, nil
	}
	if d, err := parseAgo(s); !Unrecognized(err) {
		return now.Add(-d), err
	}
	if m := compact.FindStringSubmatch(s); m != nil {
		s = strings.TrimRight(fmt.Sprintf("%s-%s-%s %s:%s:%s", m[1], m[2], m[3], m[4], m[5], m[6]), " :") + m[7]
	} else if m := number.FindStringSubmatch(s); m != nil {
		return parseUnix(m[1] != "", m[2], m[3])
	}
	return parseCalendar(s, now)
}

var (
	// compact is ISO 8601 without separators. It has 8, 12 or 14 digits, which no Unix time of these decades has.
	compact = regexp.MustCompile(`^((?:19|20)\d\d)(\d\d)(\d\d)(?:[Tt _-]?(\d\d)(\d\d)(\d\d)?((?:[.,]\d+)?(?:[Zz]|[ +-].*)?))?$`)
	number  = regexp.MustCompile(`^(@?)(\d+)(?:\.(\d+))?$`)
)

// secondsDigits is the length of a Unix time in seconds, from 2001 to 2286.
const secondsDigits = 10

// parseUnix tells the unit by the number of digits. A shorter number is a Unix time only if it is marked as one.
func parseUnix(marked bool, digits, fraction string) (time.Time, error) {
	switch extra := len(digits) - secondsDigits; {
	case extra == 0 || extra == 3 || extra == 6 || extra == 9:
		digits, fraction = digits[:secondsDigits], digits[secondsDigits:]+fraction
	case extra > 0 || !marked:
		return time.Time{}, reason("is ambiguous: it has no unit, and is not a Unix time of 10 or 13 digits; write 10m for ten minutes ago, or 10:00 for a time of day")
	}
	seconds, _ := strconv.ParseInt(digits, 10, 64)
	return time.Unix(seconds, int64(nanoseconds(fraction))).UTC(), nil
}

// nanoseconds reads the digits after a decimal point.
func nanoseconds(fraction string) int { return atoi((fraction + "000000000")[:9]) }

// atoi reads digits that a pattern has matched. It returns 0 for none.
func atoi(digits string) int {
	n, _ := strconv.Atoi(digits)
	return n
}

// Format writes a moment as exactly as the log has it: in UTC, to the millisecond.
func Format(t time.Time) string { return t.UTC().Format("2006-01-02T15:04:05.000Z") }

// Echo says how a text was understood, as in: "yesterday" means 2026-12-17T00:00:00+01:00 (2026-12-16T23:00:00.000Z).
// It returns "" if the text is RFC 3339 already.
func Echo(text string, t time.Time) string {
	if _, err := time.Parse(time.RFC3339, text); err == nil {
		return ""
	}
	if _, offset := t.Zone(); offset != 0 {
		return fmt.Sprintf("%q means %s (%s)", text, t.Format(time.RFC3339), Format(t))
	}
	return fmt.Sprintf("%q means %s", text, Format(t))
}
