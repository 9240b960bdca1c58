package describe

import (
	"time"

	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/snapshot/scrub"
)

// ScrubRows says when a bucket was last verified, and what is damaged.
func ScrubRows(label string, s scrub.Status, now time.Time) [][2]string {
	text := "not verified yet"
	if !s.Verified.IsZero() {
		text = "verified " + output.Age(s.Verified, now) + ", " + output.Size(s.Bytes)
	}
	if s.Unread > 0 {
		text += " of " + output.Size(s.Bytes+s.Unread)
	}
	if s.Overdue(now) {
		text += "; overdue"
	}
	if s.Error != "" {
		text += "; the last attempt failed: " + s.Error
	}
	if s.Critical() {
		text += "; the current data cannot be restored from it"
	} else if len(s.Damage) > 0 {
		text += "; the current data does not depend on the damage"
	} else if s.Found > 0 {
		text += "; " + output.Plural(int64(s.Found), "earlier finding is", "earlier findings are") + " resolved"
	}
	rows := [][2]string{{label, text}}
	for _, f := range s.Damage {
		rows = append(rows, [2]string{f.State(), f.String()})
	}
	return rows
}
