package admin

import (
	"fmt"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/snapshot/verdict"
)

func TestRepairIsRefused(t *testing.T) {
	halted := etcdfence.NodeInfo{ID: "b", Repair: etcdfence.NodeRepair{Quarantine: "why", Halted: true}}
	for advice, c := range map[string]struct {
		keep   etcdfence.RepairAction
		change func(*repairState)
	}{
		"repair the primary region": {etcdfence.KeepPrimary, func(st *repairState) { st.Sealed.Mode.Phase = etcdfence.Following }},
		"use --keep primary":        {etcdfence.KeepLog, func(st *repairState) { st.verdict.Last.Outcome = verdict.StorageDiffers }},
		"failover --to a":           {etcdfence.KeepPrimary, func(st *repairState) { st.Leader.NodeID = "b" }},
		"version without repairs":   {etcdfence.KeepLog, func(st *repairState) { st.nodes = []etcdfence.NodeInfo{{ID: "a"}} }},
		"still electing": {etcdfence.KeepPrimary, func(st *repairState) {
			st.Leader, st.nodes = nil, []etcdfence.NodeInfo{{ID: "a", Role: "replica"}, halted}
		}},
		"use --keep log": {etcdfence.KeepPrimary, func(st *repairState) {
			st.Leader, st.nodes = nil, []etcdfence.NodeInfo{{ID: "a", Role: "loading"}, halted}
		}},
	} {
		var st repairState
		st.Leader = &etcdfence.Leader{NodeID: "a"}
		st.verdict.Last = &verdict.Verdict{Outcome: verdict.PrimaryDiffers, Storage: verdict.Storage{Compared: true}, Nodes: []verdict.Node{{ID: "a", Led: true, Differs: true}, {ID: "b"}}}
		if request, err := st.plan(c.keep); request == nil {
			t.Fatalf("%s is refused: %v", c.keep, err)
		}
		c.change(&st)
		if request, err := st.plan(c.keep); request != nil || !strings.Contains(fmt.Sprint(err), advice) {
			t.Errorf("%+v, %v; want %q", request, err, advice)
		}
	}
}

func TestFailoverNamesTheRepair(t *testing.T) {
	nodes := []etcdfence.NodeInfo{{ID: "b", Repair: etcdfence.NodeRepair{Quarantine: "why", Halted: true}}}
	for _, to := range []string{"", "b"} {
		if err := checkSuccessor("c", nodes, 0, "a", to); !strings.Contains(fmt.Sprint(err), "redoubt repair") {
			t.Errorf("to %q: %v", to, err)
		}
	}
}
