package reconcile

import (
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/control/spec"
)

func TestUnreadableSnapshotExpiresNoEarlierThanAnAvailableOne(t *testing.T) {
	now := time.Now()
	unreadable := Snapshot{Name: "old", Status: spec.SnapshotStatus{
		Status: spec.Failed, Reason: ErrSnapshotUnreadable.Error(), Source: spec.System, CreatedAt: now.Add(-9 * day), URIs: []string{"s3://b/old"},
	}}
	newer := Snapshot{Name: "new", Status: spec.SnapshotStatus{Status: spec.Available, Source: spec.Manual, CreatedAt: now}}
	for name, c := range map[string]struct {
		others    []Snapshot
		spare     []string
		deletions int
	}{
		"the only one":            {nil, []string{"old"}, 0},
		"one of the newest two":   {[]Snapshot{newer}, []string{"old"}, 0},
		"needed by the retention": {[]Snapshot{newer, newer}, nil, 0},
		"replaced":                {[]Snapshot{newer, newer}, []string{"old"}, 1},
	} {
		d := decider{in: Input{Snapshots: append(c.others, unreadable), Retention: day, Past: Past{Spare: c.spare}}}
		if d.expire(now); len(d.actions) != c.deletions {
			t.Errorf("%s: %v", name, d.actions)
		}
	}
}
