package autosnap

import (
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/internal/text/moment"
)

const (
	day = 24 * time.Hour
	// MaxRetention is the longest time for which a log can be kept.
	MaxRetention = 3650 * day
)

// ParseRetention reads for how long the log is kept: "0", "90m", "24h", "7d" or "1d12h".
func ParseRetention(text string) (time.Duration, error) {
	d, err := moment.ParseDuration(text)
	if err != nil {
		return 0, err
	}
	if d > MaxRetention {
		return 0, fmt.Errorf("log retention cannot exceed %s", FormatRetention(MaxRetention))
	}
	return d, nil
}

// FormatRetention writes what ParseRetention reads.
func FormatRetention(d time.Duration) string {
	switch {
	case d == 0:
		return "0"
	case d > day && d%day == 0:
		return fmt.Sprintf("%dd", d/day)
	case d%time.Hour == 0:
		return fmt.Sprintf("%dh", d/time.Hour)
	case d%time.Minute == 0:
		return fmt.Sprintf("%dm", d/time.Minute)
	}
	return d.String()
}
