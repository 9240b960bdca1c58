package moment

import (
	"fmt"
	"math"
	"regexp"
	"strings"
	"time"
)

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

// spelledTerm is a term of a duration as people write it: "10 minutes, ", "an hour and ".
var spelledTerm = regexp.MustCompile(`^([0-9.]+ ?|(?i:an?) )([A-Za-zµ]+),? ?(?i:and )?`)

// units maps the spellings of a unit to the one that ParseDuration reads.
var units = func() map[string]string {
	all := map[string]string{}
	for _, spellings := range []string{
		"ns", "us µs", "ms msec msecs millisecond milliseconds", "s sec secs second seconds", "m min mins minute minutes",
		"h hr hrs hour hours", "d day days", "w wk wks week weeks",
	} {
		words := strings.Fields(spellings)
		for _, word := range words {
			all[word] = words[0]
		}
	}
	return all
}()

var (
	calendarUnit = regexp.MustCompile(`^(?i:mos?|months?|y|yrs?|years?)$`)
	agoMarks     = regexp.MustCompile(`^(?i:now ?)?- ?| (?i:ago)$`)
)

// parseAgo reads how long before now a moment is: "-10m", "10 minutes ago", "now-1h". Error: errFormat or a reason.
func parseAgo(s string) (time.Duration, error) {
	return ParseSpelled(agoMarks.ReplaceAllString(s, ""))
}

// ParseSpelled is ParseDuration for a duration as people write it: "2 S", "30min", "1 hour and 30 minutes". It is
// for input only, because the previous release reads a stored duration with ParseDuration.
func ParseSpelled(s string) (time.Duration, error) {
	var terms strings.Builder
	for rest := strings.TrimSpace(s); rest != ""; {
		m := spelledTerm.FindStringSubmatch(rest)
		if m == nil {
			return 0, errFormat
		}
		count, unit := strings.TrimSpace(m[1]), units[strings.ToLower(m[2])]
		switch {
		case m[2] == "M":
			return 0, reason("is ambiguous: M can mean minutes or months; write m for minutes, or a number of days such as 30d")
		case calendarUnit.MatchString(m[2]):
			return 0, reason("is ambiguous: months and years differ in length; write a number of days, such as 30d")
		case unit == "":
			return 0, errFormat
		case strings.ContainsAny(count, "aA"):
			count = "1"
		}
		terms.WriteString(count + unit)
		rest = rest[len(m[0]):]
	}
	d, err := ParseDuration(terms.String())
	if err != nil {
		return 0, errFormat
	}
	return d, nil
}
