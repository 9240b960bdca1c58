package moment

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"
)

// zone is the time zone of a text.
type zone struct {
	location *time.Location
	// abbreviation, if not empty, must be what the location is called at that time. No other is accepted, because
	// abbreviations such as CST and IST stand for several zones.
	abbreviation string
}

var (
	// zoneOffset is "+01:00", "UTC+1" or "+0100 CET". Go prints a zone without a name as "+0400 +04".
	zoneOffset = regexp.MustCompile(`^ ?(?i:UTC|GMT)? ?([+-])(\d\d?)(?::?(\d\d))?\b(?: [A-Z]{3,5}\b| [+-]\d{2,4}$)?`)
	zoneName   = regexp.MustCompile(`^ ?([A-Za-z_]+(?:/[\w+-]+)+|(?i:z|utc|gmt)\b|[A-Z]{2,5}\b)`)
)

func isUTC(name string) bool {
	return slices.Contains([]string{"z", "utc", "gmt"}, strings.ToLower(name))
}

// cutZone reads the zone at the start of s. Without one, the zone is local.
func cutZone(s string, local *time.Location) (z zone, rest string, err error) {
	if m := zoneOffset.FindStringSubmatch(s); m != nil {
		hours, minutes := atoi(m[2]), atoi(m[3])
		if hours > 24 || minutes > 59 {
			return z, "", reason("has an invalid offset from UTC")
		}
		seconds := (hours*60 + minutes) * 60
		if m[1] == "-" {
			seconds = -seconds
		}
		return zone{location: time.FixedZone("", seconds)}, s[len(m[0]):], nil
	}
	m := zoneName.FindStringSubmatch(s)
	switch {
	case m == nil:
		return zone{location: local}, s, nil
	case isUTC(m[1]):
		z.location = time.UTC
	case !strings.Contains(m[1], "/"):
		z = zone{local, m[1]}
	default:
		if z.location, err = time.LoadLocation(m[1]); err != nil {
			return z, "", reason("names a time zone that this machine does not know: write an offset, such as +01:00")
		}
	}
	return z, s[len(m[0]):], nil
}

// resolve finds the moment at which the zone's clocks showed a time, which is given as if it were in UTC. When
// daylight saving time begins or ends, there may be none or two.
func (z zone) resolve(shown time.Time) (time.Time, error) {
	var found []time.Time
	for _, near := range []time.Duration{-24 * time.Hour, 24 * time.Hour} {
		_, offset := shown.Add(near).In(z.location).Zone()
		t := shown.Add(-time.Duration(offset) * time.Second).In(z.location)
		if name, actual := t.Zone(); actual == offset && (z.abbreviation == "" || z.abbreviation == name) && !slices.ContainsFunc(found, t.Equal) {
			found = append(found, t)
		}
	}
	switch {
	case len(found) == 1:
		return found[0], nil
	case len(found) == 2:
		return time.Time{}, reason(fmt.Sprintf("is ambiguous: the clocks were set back, so that time occurred twice; write %s or %s", found[0].Format(time.RFC3339), found[1].Format(time.RFC3339)))
	case z.abbreviation != "":
		return time.Time{}, reason(fmt.Sprintf("is ambiguous: %s is not the local time zone, and abbreviations are not unique; write an offset such as +01:00, or a name such as Europe/Berlin", z.abbreviation))
	}
	return time.Time{}, reason("does not exist in that time zone, because the clocks were set forward: add an offset, such as +01:00")
}
