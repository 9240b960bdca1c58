package moment

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"
)

var (
	// clock is a time of day: "05:00", "5:00:00.123 PM", "5pm".
	clock = regexp.MustCompile(`(?i)(?:^|[ T_:]|\bat )(\d{1,2})(?::(\d\d)(?::(\d\d)(?:[.,](\d+))?)?(?: ?([ap])\.?m\b\.?)?| ?([ap])\.?m\b\.?)`)
	// remark follows an offset and adds nothing: the zone's name in JavaScript and Java, and Go's monotonic clock.
	remark        = regexp.MustCompile(`([+-]\d\d:?\d\d)(?: \([^()]*\)|\[[\w/+-]+\])$| m=[+-][\d.]+$`)
	bracketedZone = regexp.MustCompile(` \(([^() ]+)\)$`)
	ordinal       = regexp.MustCompile(`(\d)(?:st|nd|rd|th)\b`)
	dateSeparator = regexp.MustCompile(`[ ,./-]+`)
	yearLast      = regexp.MustCompile(`^(\d{1,2})([./-])(\d{1,2})[./-](\d{4})$`)
	shortYear     = regexp.MustCompile(`^\d{1,2}[./-]\d{1,2}(?:[./-]\d\d)?$`)
)

// parseCalendar reads a date, a time of day with an optional zone, or both.
func parseCalendar(s string, now time.Time) (time.Time, error) {
	s = bracketedZone.ReplaceAllString(remark.ReplaceAllString(s, "$1"), " $1")
	m := clock.FindStringSubmatch(s)
	if m == nil {
		date, name := s, ""
		if before, last, ok := strings.CutLast(s, " "); ok && isUTC(last) {
			date, name = before, last
		}
		z, _, _ := cutZone(name, now.Location())
		day, err := parseDate(date, now.In(z.location))
		return time.Date(day.Year(), day.Month(), day.Day(), 0, 0, 0, 0, z.location), err
	}
	at := clock.FindStringIndex(s)
	z, after, err := cutZone(s[at[1]:], now.Location())
	if err != nil {
		return time.Time{}, err
	}
	if after != "" && after[0] != ' ' && after[0] != ',' {
		return time.Time{}, errFormat
	}
	day, err := parseDate(strings.TrimSuffix(s[:at[0]], " at")+after, now.In(z.location))
	if err != nil {
		return time.Time{}, err
	}
	hour, minute, second, half := atoi(m[1]), atoi(m[2]), atoi(m[3]), strings.ToLower(m[5]+m[6])
	if hour > 23 || minute > 59 || second > 59 || half != "" && (hour == 0 || hour > 12) {
		return time.Time{}, reason("has an invalid time of day")
	}
	if half != "" {
		if hour %= 12; half == "p" {
			hour += 12
		}
	}
	return z.resolve(time.Date(day.Year(), day.Month(), day.Day(), hour, minute, second, nanoseconds(m[4]), time.UTC))
}

// parseDate returns a time on the day that the text names. No text means today.
func parseDate(s string, today time.Time) (time.Time, error) {
	s = ordinal.ReplaceAllString(strings.ToLower(strings.Trim(s, " ,")), "$1")
	switch s {
	case "", "today":
		return today, nil
	case "yesterday":
		return time.Date(today.Year(), today.Month(), today.Day()-1, 0, 0, 0, 0, time.UTC), nil
	}
	first, rest, _ := strings.Cut(s, " ")
	weekday := weekdayOf(strings.TrimRight(first, ",."))
	switch {
	case weekday >= 0 && rest == "":
		return time.Time{}, reason("is ambiguous: it does not say which " + weekday.String() + "; write the date, such as 2026-12-18")
	case weekday >= 0:
		s = rest
	}
	day, err := parseDay(s, today.Year())
	if err == nil && weekday >= 0 && day.Weekday() != weekday {
		err = reason(fmt.Sprintf("contradicts itself: %s is a %s", day.Format(time.DateOnly), day.Weekday()))
	}
	return day, err
}

// weekdayOf returns -1 for a word that is not a day of the week.
func weekdayOf(word string) time.Weekday {
	for d := time.Sunday; d <= time.Saturday; d++ {
		if len(word) >= 3 && strings.HasPrefix(strings.ToLower(d.String()), word) {
			return d
		}
	}
	return -1
}

// dateLayouts are for dates whose parts are separated by single spaces.
var dateLayouts = []string{"2006 1 2", "2 Jan 2006", "2 January 2006", "Jan 2 2006", "January 2 2006", "2006 Jan 2"}

func parseDay(s string, thisYear int) (time.Time, error) {
	parts := dateSeparator.Split(s, -1)
	if m := yearLast.FindStringSubmatch(s); m != nil {
		day, month := m[1], m[3]
		switch a, b := atoi(m[1]), atoi(m[3]); {
		case m[2] == "." || a > 12 || a == b: // with dots, the day comes first everywhere
		case b > 12:
			day, month = month, day
		default:
			return time.Time{}, reason(fmt.Sprintf("is ambiguous: the day or the month may come first; write %[1]s-%02[2]d-%02[3]d or %[1]s-%02[3]d-%02[2]d", m[4], a, b))
		}
		parts = []string{m[4], month, day}
	} else if shortYear.MatchString(s) {
		return time.Time{}, reason("is ambiguous: the order of year, month and day is unclear; write the date as 2026-12-18")
	} else if len(parts) == 2 {
		parts = append(parts, fmt.Sprint(thisYear))
	}
	if i := slices.Index(parts, "sept"); i >= 0 {
		parts[i] = "sep"
	}
	failure := errFormat
	for _, layout := range dateLayouts {
		day, err := time.Parse(layout, strings.Join(parts, " "))
		if err == nil {
			return day, nil
		}
		if len(parts) == 3 && strings.HasSuffix(err.Error(), "day out of range") {
			failure = "names a day that the month does not have"
		}
	}
	return time.Time{}, failure
}
