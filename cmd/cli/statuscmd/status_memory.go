package statuscmd

import (
	"time"

	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/jobs/admin"
)

// describeMemory says when a shard's memory was last verified.
func describeMemory(m *admin.MemoryStatus, now time.Time) string {
	if m.Difference != "" {
		return "DIFFERS: " + m.Difference + "; " + m.Do
	}
	text := "not verified yet"
	if !m.Verified.IsZero() {
		text = "verified " + output.Age(m.Verified, now)
	}
	if m.Overdue {
		text += ", overdue"
	}
	if m.Running {
		text += "; a verification is running"
	} else if m.Void != "" {
		text += "; the last attempt gave no result: " + m.Void
	}
	return text
}
