package moment

import (
	"strings"
	"testing"
	"time"
	_ "time/tzdata"
)

var now = time.Date(2026, 12, 18, 15, 0, 0, 0, time.FixedZone("", 3600))

func TestParse(t *testing.T) {
	for text, want := range map[string]string{
		"2026-12-18T14:31:59Z":      "2026-12-18T14:31:59.000Z",
		"2026-12-18t14:31:59.25z":   "2026-12-18T14:31:59.250Z",
		"2026-12-18T14:31:59+02:00": "2026-12-18T12:31:59.000Z",
		"2026-12-18 14:31:59+02":    "2026-12-18T12:31:59.000Z",
		"2026-12-18 14:31:59 -0200": "2026-12-18T16:31:59.000Z",
		"2026-12-18 14:31:59 UTC":   "2026-12-18T14:31:59.000Z",
		"2026-12-18 14:31":          "2026-12-18T13:31:00.000Z",
		"2026-12-18":                "2026-12-17T23:00:00.000Z",
		" now\r\n":                  "2026-12-18T14:00:00.000Z",
		"-10m":                      "2026-12-18T13:50:00.000Z",
		"2d":                        "2026-12-16T14:00:00.000Z",
		"1.5d":                      "2026-12-17T02:00:00.000Z",
		"1w 1h ago":                 "2026-12-11T13:00:00.000Z",
	} {
		if got, err := Parse(text, now); err != nil || Format(got) != want {
			t.Errorf("%q: %s, %v; want %s", text, Format(got), err, want)
		}
	}
	for _, text := range []string{"", "-", "0", "10", "+10m", "--10m", "1M", "1y", "d", "1h-5m", "99999w", "15000w15000w", "2026-02-30", "2026-12-18 14:31 CET"} {
		if got, err := Parse(text, now); err == nil {
			t.Errorf("%q is taken for %v", text, got)
		}
	}
}

func TestParseAsTypedOrPasted(t *testing.T) {
	for want, texts := range map[string][]string{
		"2026-12-18T13:50:00.000Z": {"10 minutes ago", "10min", "10 Mins", "-10 min", "now-10m", "now - 600 seconds", "−10m", "9 minutes and 60 seconds ago", `"10m"`},
		"2026-12-18T13:00:00.000Z": {"an hour ago", "1H", "14:00", "2pm", "today 14:00", "today at 2:00 PM", "13:00Z", "13:00 UTC", "Dec 18 14:00:00", "14:00 today"},
		"2026-12-16T23:00:00.000Z": {"yesterday", "Yesterday 00:00", "yesterday 12am", "20261217", "17.12.2026", "17/12/2026", "12/17/2026", "December 17th, 2026", "17 Dec", "Thursday, 17 December 2026"},
		"2026-12-06T00:00:00.000Z": {"2026-12-06 UTC", "6.12.2026 1:00", "Sun Dec  6 00:00:00 UTC 2026"},
		"2026-12-26T05:00:00.000Z": {
			"1798261200", "@1798261200", "1798261200000", "1798261200000000000", "20261226T050000Z", "20261226060000", "20261226T0600+0100", "2026/12/26 06:00",
			"2026-12-26 06:00 UTC+01:00", "2026-12-26 06:00 GMT+1", "2026-12-26 10:30+0530", "2026-12-26_06:00", "2026-12-26 00:00 America/New_York",
			"2026-12-26 05:00:00 +0000 UTC", "2026-12-26 06:00:00 +0100 CET m=+0.001", "2026-12-26 09:00:00 +0400 +04", "2026-12-26T06:00+01:00[Europe/Berlin]",
			"Sat Dec 26 05:00:00 UTC 2026", "Sat Dec 26 09:00:00 +04 2026", "Sat Dec 26 05:00:00 AM UTC 2026", "Sat 26 Dec 2026 05:00:00 AM UTC", "Sat 2026-12-26 05:00:00 UTC",
			"Sat, 26 Dec 2026 05:00:00 GMT", "[26/Dec/2026:05:00:00 +0000]", "Sat Dec 26 2026 06:00:00 GMT+0100 (Central European Standard Time)",
			"December 26, 2026, 06:00:00 (UTC+01:00)", "December 26, 2026, 00:00 (UTC-05:00)", "12/26/2026, 6:00:00\u202fAM", "2026-12-26\u00a006:00",
		},
		"2026-12-26T05:00:00.123Z": {"26 Dec 2026 06:00:00.123", "2026-12-26 06:00:00,123", "1798261200.123456", "1798261200123", "20261226T050000.123Z"},
	} {
		for _, text := range texts {
			if got, err := Parse(text, now); err != nil || Format(got) != want {
				t.Errorf("%q: %s, %v; want %s", text, Format(got), err, want)
			}
		}
	}
}

func TestParseSaysWhy(t *testing.T) {
	berlin, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		t.Fatal(err)
	}
	for text, want := range map[string]string{
		"01/02/2026": "write 2026-01-02 or 2026-02-01", "26/12/26": "order of year", "10": "no unit", "17982612000": "no unit", "1M": "minutes or months", "2 months ago": "differ in length",
		"Monday 5pm": "which Monday", "Mon, 26 Dec 2026": "is a Saturday", "2026-02-30": "does not have", "25:00": "time of day", "13pm": "time of day", "14:00+25": "offset",
		"2026-12-18 14:31 CST": "not unique", "2026-12-18 14:31 CEST": "not unique", "14:00 Mars/Olympus": "does not know", "soon": "supported format", "14:315": "supported format",
		"2026-10-25 02:30": "write 2026-10-25T02:30:00+02:00 or 2026-10-25T02:30:00+01:00", "2026-03-29 02:30": "set forward",
		"2026-12-18 14:31 (CST)": "not unique", "2026-12-18 14:31 (Pacific Time)": "supported format",
		// The local zone's own abbreviations are understood, and tell the two readings apart.
		"Sun Oct 25 02:30:00 CEST 2026": "2026-10-25T00:30:00.000Z", "Sun Oct 25 02:30:00 CET 2026": "2026-10-25T01:30:00.000Z",
	} {
		at, err := Parse(text, now.In(berlin))
		got := Format(at)
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, want) {
			t.Errorf("%q: %s; want %q", text, got, want)
		}
	}
}

func TestRelative(t *testing.T) {
	for text, want := range map[string][2]bool{
		"now": {true, true}, "10 minutes ago": {true, true}, "yesterday": {true, false}, "05:00": {true, false}, "Dec 18": {true, false},
		"2026-12-18": {}, "1798261200": {}, "soon": {},
	} {
		if got := [2]bool{IsRelative(text), IsAgo(text)}; got != want {
			t.Errorf("%q: relative and ago are %v", text, got)
		}
	}
}

func TestEcho(t *testing.T) {
	for text, want := range map[string]string{
		"2026-12-18T14:31:59+02:00": "",
		"1798261200":                `"1798261200" means 2026-12-26T05:00:00.000Z`,
		"yesterday":                 `"yesterday" means 2026-12-17T00:00:00+01:00 (2026-12-16T23:00:00.000Z)`,
	} {
		if at, err := Parse(text, now); err != nil || Echo(text, at) != want {
			t.Errorf("%q: %q, %v", text, Echo(text, at), err)
		}
	}
}

func FuzzParse(f *testing.F) {
	for _, text := range []string{"2026-12-18T14:31:59.5+02:00", "an hour ago", "Sat Dec 26 05:00:00 UTC 2026", "20261226T050000Z", "@1.5", "1/2/2026 5pm"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		got, err := Parse(text, now)
		if want, stdErr := time.Parse(time.RFC3339, text); stdErr == nil && err == nil && !got.Equal(want) {
			t.Fatalf("%q: %v, package time says %v", text, got, want)
		}
		if err != nil && len(err.Error()) > 1500 {
			t.Fatalf("a message of %d bytes", len(err.Error()))
		}
	})
}

func FuzzParseDuration(f *testing.F) {
	f.Add("1h30m")
	f.Add("2w1.5d")
	f.Fuzz(func(t *testing.T, text string) {
		got, err := ParseDuration(text)
		if want, stdErr := time.ParseDuration(text); got < 0 || err == nil && stdErr == nil && got != want {
			t.Fatalf("%q: %v, package time says %v", text, got, want)
		}
	})
}
