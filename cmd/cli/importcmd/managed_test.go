package importcmd

import (
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/control/wire"
)

func TestEndDoesNotGuessThatTheClusterIsEmpty(t *testing.T) {
	for _, c := range []struct {
		before wire.ImportPhase
		now    wire.Import
		want   string
	}{
		{wire.ImportFailed, wire.Import{Phase: wire.ImportCanceled, Notes: []string{"nothing was imported"}}, "aborted. Nothing was imported."},
		{wire.ImportFailed, wire.Import{Phase: wire.ImportCanceled}, "Any data that it had copied"},
		{wire.ImportCanceled, wire.Import{Phase: wire.ImportCanceled, Notes: []string{"the cluster is empty"}}, "already canceled"},
		{wire.ImportSwitched, wire.Import{Phase: wire.ImportSwitched}, "already switched"},
		{wire.ImportFollowing, wire.Import{Phase: wire.ImportSwitched}, "lacks any data"},
	} {
		if got := describeEnd(c.before, &c.now); !strings.Contains(got, c.want) || strings.Contains(got, "empty") {
			t.Errorf("%s, then %s: %s", c.before, c.now.Phase, got)
		}
	}
}

func TestEndReachesADirectImportAfterAFailedOne(t *testing.T) {
	end, failed := &options{end: true}, wire.Import{Phase: wire.ImportFailed}
	if !end.concerns(&failed) {
		t.Error("--end bypasses the control plane's failed import")
	}
	failed.Direct = wire.DirectImportRunning
	if end.concerns(&failed) {
		t.Error("--end goes to the control plane, which has no copy to open")
	}
}
