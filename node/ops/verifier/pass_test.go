package verifier

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/snapshot/verdict"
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

// A node's memory is maxmemory / 0.7 + 100 MiB. The program may take all of those 100 MiB but the margin.
func TestFullNodeHasTheMemoryToVerify(t *testing.T) {
	for data := int64(100 << 20); data < 1<<40; data *= 2 {
		if need, free := memoryNeed(data, false), data*10/7-data+memoryMargin; need > free {
			t.Errorf("%d MiB of data need %d MiB, and leave %d MiB", data>>20, need>>20, free>>20)
		}
	}
}

func TestEntrySizes(t *testing.T) {
	var s EntrySizes
	for seq, size := range []int{0, 3 << 20, 90 << 20, 5 << 20, 1000} {
		s.Note(uint64(seq), size)
	}
	for seq, want := range []int64{90 << 20, 90 << 20, 5 << 20, 0} {
		if got := s.LargestAfter(uint64(seq)); got != want {
			t.Errorf("after entry %d: %d", seq, got)
		}
	}
}
