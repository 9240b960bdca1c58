package gigabytes

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

type step struct {
	name  string
	title string // in the table
	run   func(*trial)
}

// A group's steps share what prepare starts. That ends with the group, to free memory and disk space.
type group struct {
	name    string
	prepare func(*site, *testing.T)
	steps   []step
}

// groups are in the order in which they run. The undo doubles the log, so it follows the steps that copy the bucket.
// The resharding cannot be reverted.
var groups = []group{
	{"redis", (*site).startSource, []step{
		{"seed-rdb-1", "New cluster from an RDB file", seedFromRDB(1)},
		{"seed-rdb-3", "New cluster from an RDB file, 3 shards", seedFromRDB(manyShards)},
		{"import", "Live import", importLive},
	}},
	{"shop", (*site).deleteSnapshotAfterwards, []step{
		{"snapshot", "Snapshot", takeSnapshot},
		{"seed-snapshot-1", "New cluster from a snapshot", seedFromSnapshot(1)},
		{"seed-snapshot-3", "New cluster from a snapshot, 3 shards", seedFromSnapshot(manyShards)},
		{"seed-time-1", "Point-in-time recovery", seedFromTime(1)},
		{"seed-time-3", "Point-in-time recovery, 3 shards", seedFromTime(manyShards)},
		{"verify", "Verification", verify},
		{"changes-snapshot", "`changes --snapshot`", streamSnapshot},
		{"changes-values", "`changes --values --match`, one key", streamValues},
		{"export", "Export", export},
		{"restart", "Rolling restart", restart},
	}},
	{"west", (*site).startWest, []step{
		{"standby", "New mirror and standby", createStandby},
		{"seed-mirror-1", "New cluster from a mirror", seedFromMirror(1)},
		{"seed-mirror-3", "New cluster from a mirror, 3 shards", seedFromMirror(manyShards)},
	}},
	{"last", nil, []step{
		{"undo", "`restore --before-flush`", undoFlush},
		{"reshard", "Resharding from 1 to 3 shards", reshard},
	}},
}

func allSteps() (all []step) {
	for _, g := range groups {
		all = append(all, g.steps...)
	}
	return all
}

// selectSteps returns the steps that a list names in full or by their first words, or all for an empty list.
func selectSteps(list string) (selected []string, _ error) {
	var names []string
	for _, st := range allSteps() {
		names = append(names, st.name)
	}
	if list == "" {
		return names, nil
	}

	for word := range strings.SplitSeq(list, ",") {
		matching := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !strings.HasPrefix(name+"-", word+"-") })
		if len(matching) == 0 {
			return nil, fmt.Errorf("there is no step %q; choose from %s", word, strings.Join(names, ", "))
		}
		selected = append(selected, matching...)
	}
	return slices.DeleteFunc(names, func(name string) bool { return !slices.Contains(selected, name) }), nil
}

func TestSelectSteps(t *testing.T) {
	got, err := selectSteps("undo,seed-rdb,snapshot,undo")
	if want := []string{"seed-rdb-1", "seed-rdb-3", "snapshot", "undo"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
	if got, err := selectSteps("undo,snap"); err == nil {
		t.Errorf("a mistyped step selects %q", got)
	}
}
