package autosnap

import (
	"testing"
	"time"
)

func TestParseRetention(t *testing.T) {
	for text, want := range map[string]time.Duration{"0": 0, "90m": 90 * time.Minute, "24h": day, "7d": 7 * day, "1d12h": 36 * time.Hour, "3650d": MaxRetention} {
		if got, err := ParseRetention(text); got != want || err != nil {
			t.Errorf("%q: %v, %v", text, got, err)
		}
	}
	for _, text := range []string{"", "7", "d", "-1h", "-1d", "2d-1h", "3650d1s", "65535d", "1d2562047h", "1 day"} {
		if got, err := ParseRetention(text); err == nil {
			t.Errorf("%q is read as %v", text, got)
		}
	}
}

func FuzzRetention(f *testing.F) {
	for _, text := range []string{"0", "1d12h", "7d", "90m", "1.5s"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		d, _ := ParseRetention(text) // 0 if it is refused
		if back, err := ParseRetention(FormatRetention(d)); back != d || err != nil || d < 0 || d > MaxRetention {
			t.Errorf("%q is %v, and comes back as %v, %v", text, d, back, err)
		}
	})
}
