package devcmd

import (
	"maps"
	"slices"
	"testing"

	"github.com/redoubtdb/redoubt/cmd/cli/clitest"
	"github.com/redoubtdb/redoubt/cmd/cli/componentcmd"
	"github.com/redoubtdb/redoubt/cmd/cli/flags"
	"github.com/redoubtdb/redoubt/dev"
	"github.com/redoubtdb/redoubt/internal/config"
	"github.com/redoubtdb/redoubt/node"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/scrub"
)

func TestDeclaredDevFlagsAndFieldsMatch(t *testing.T) {
	fields := new(options).fields()
	for _, s := range config.DevFlags() {
		if fields[s.Name] == nil {
			t.Errorf("--%s of redoubt dev is declared and has no field", s.Name)
		}
		delete(fields, s.Name)
	}
	for name := range config.FieldsOf(&node.Config{}) {
		delete(fields, name) // dev has a field for each, and a flag for some
	}
	if len(fields) > 0 {
		t.Errorf("used by redoubt dev and not declared in internal/config: %v", slices.Sorted(maps.Keys(fields)))
	}
}

// Other commands and Go programs get these defaults from constants.
func TestDeclaredDefaultsEqualConstants(t *testing.T) {
	var o options
	for _, s := range config.DevFlags() {
		o.fields().SetDefault(s)
	}
	want := componentcmd.SnapshotOptions{
		Percentage: node.DefaultLogPercentage, MinLog: node.DefaultMinLog, Age: node.DefaultSnapshotAge, Keep: node.DefaultKeepSnapshots,
		Segments: node.DefaultSnapshotSegments, ReplayTime: node.DefaultReplayTime, Retention: snapshot.Retention{For: snapshot.DefaultRetention, MaxBytes: dev.RetainedBytes},
		ScrubInterval: scrub.DefaultInterval, ScrubRate: scrub.DefaultRate,
	}
	if diff := clitest.Diff(want, o.snapshots); diff != "" || o.cfg.Dir != flags.DefaultDir {
		t.Errorf("directory %s; %s", o.cfg.Dir, diff)
	}
}
