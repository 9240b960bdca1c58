// Package moment reads points in time and durations as people type them.
package moment

import (
	"fmt"
	"math"
	"regexp"
	"strings"
	"time"
)

// maxText is longer than any moment, and keeps what is none out of messages.
const maxText = 64

// Parse reads a moment: RFC 3339, also with a space for the T, without seconds or as a date alone; "now"; or a time
// before now, as in "-10m", "2d" and "1d12h ago". What names no zone is in that of now.
func Parse(text string, now time.Time) (time.Time, error) {
	s := strings.TrimSpace(text)
	if strings.EqualFold(s, "now") {
		return now, nil
	}
	if d, err := ParseDuration(strings.TrimSuffix(strings.TrimPrefix(s, "-"), " ago")); err == nil && s != "0" {
		return now.Add(-d), nil
	}
	s = strings.Replace(strings.Replace(strings.ToUpper(s), " UTC", "Z", 1), " ", "T", 1)
	if t, err := time.ParseInLocation(time.DateOnly, s, now.Location()); err == nil {
		return t, nil
	}
	for _, clock := range []string{"T15:04:05", "T15:04"} {
		for _, zone := range []string{"", "Z07:00", "Z0700", "Z07", " Z07:00", " Z0700"} {
			if t, err := time.ParseInLocation(time.DateOnly+clock+zone, s, now.Location()); err == nil {
				return t, nil
			}
		}
	}
	return time.Time{}, fmt.Errorf("%.*q is not a time in a supported format: write it as 2026-12-18T14:31:59Z, or relative to now, such as -10m or 2d", maxText, text)
}

var term = regexp.MustCompile(`^([0-9.]+)([a-zµ]+) ?`)

// hours are the units that time.ParseDuration lacks.
var hours = map[string]time.Duration{"d": 24, "w": 7 * 24}

// ParseDuration is time.ParseDuration without a sign, and with days (d) of 24 hours and weeks (w).
func ParseDuration(text string) (time.Duration, error) {
	rest := strings.TrimSpace(text)
	if rest == "0" {
		return 0, nil
	}
	var sum time.Duration
	for len(rest) <= maxText {
		m := term.FindStringSubmatch(rest)
		if m == nil {
			break
		}
		unit, times := m[2], time.Duration(1)
		if n, ok := hours[unit]; ok {
			unit, times = "h", n
		}
		d, err := time.ParseDuration(m[1] + unit)
		if err != nil || d > (math.MaxInt64-sum)/times {
			break
		}
		sum += d * times
		if rest = rest[len(m[0]):]; rest == "" {
			return sum, nil
		}
	}
	return 0, fmt.Errorf("%.*q is not a valid duration: write it as 90s, 10m, 36h or 2d", maxText, text)
}

// Format writes a moment as exactly as the log has it: in UTC, to the millisecond.
func Format(t time.Time) string { return t.UTC().Format("2006-01-02T15:04:05.000Z") }
