package verifier

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/storage/verdict"
	"github.com/redoubtdb/redoubt/node/keyspace"
)

func TestOnlyLoadedNodesOfOneVersionTakePart(t *testing.T) {
	const ours = keyspace.TallyVersion
	nodes, absent := chooseNodes("self", []etcdfence.NodeInfo{
		{ID: "older", Role: "replica"}, {ID: "newer", Role: "replica", Checksum: ours + 1}, {ID: "loading", Role: "loading", Checksum: ours},
		{ID: "replica", Role: "replica", Checksum: ours}, {ID: "self", Role: "primary", Checksum: ours},
	})
	if !slices.Equal(nodes, []string{"self", "replica"}) || len(absent) != 3 {
		t.Errorf("%q, without %q", nodes, absent)
	}
}

func TestCheckReports(t *testing.T) {
	for _, c := range []struct {
		node, storage verdict.Stage
		quiet         time.Duration
		done          bool
		err           any
	}{
		{verdict.Done, verdict.Done, silence, true, nil},
		{verdict.Done, verdict.Failed, 0, true, nil},
		{verdict.Done, verdict.Running, 0, false, nil},
		{verdict.Running, verdict.Done, 0, false, nil},
		{verdict.Missed, "", 0, false, errMissed},
		{verdict.Failed, verdict.Done, 0, false, "node n: why"},
		{"", "", silence, false, silentError{"n"}},
		{verdict.Done, verdict.Running, silence, false, silentError{verdict.StorageParty}},
	} {
		reports := map[string]verdict.Report{"n": {Stage: c.node, Error: "why"}, verdict.StorageParty: {Stage: c.storage}}
		done, err := checkReports([]string{"n"}, reports, func(string) time.Duration { return c.quiet })
		if done != c.done || fmt.Sprint(err) != fmt.Sprint(c.err) {
			t.Errorf("%+v: got %v, %v", c, done, err)
		}
	}
}
