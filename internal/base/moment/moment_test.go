package moment

import (
	"testing"
	"time"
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
	for _, text := range []string{"", "-", "0", "10", "+10m", "--10m", "1M", "1y", "d", "1h-5m", "99999w", "15000w15000w", "2026-02-30", "14:31", "2026-12-18 14:31 CET"} {
		if got, err := Parse(text, now); err == nil {
			t.Errorf("%q is taken for %v", text, got)
		}
	}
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
