package operator

import (
	"cmp"
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/test/testenv"
)

var pausesFlag = flag.Bool("pauses", false, "run TestLongestPauses")

// pauseLimit is the longest pause that docs/concepts/guarantees.md states for a half-broken machine.
const pauseLimit = 15 * time.Second

var greyActions = []string{
	"slow-disk", "hung-disk", "no-inbound", "no-outbound", "split-nodes", "packet-loss", "flapping", "no-bucket",
	"frozen-node", "frozen-member", "frozen-server", "member-pauses", "clock-ahead", "clock-behind", "power-cut",
}

// TestLongestPauses is a benchmark. It causes each grey fault on each role, and prints a table.
func TestLongestPauses(t *testing.T) {
	if !*pausesFlag {
		t.Skip("run make failover")
	}
	if !isolate(t) {
		return
	}
	var all []step
	for _, role := range anyRole {
		for _, name := range greyActions {
			all = append(all, step{name, role})
		}
	}
	remaining, err := parseSteps(cmp.Or(*stepsFlag, formatSteps(all)))
	if err != nil {
		t.Fatal(err)
	}
	pauses := map[step]time.Duration{}
	for len(remaining) > 0 {
		w := newWorld(t, *programFlag, testenv.Seed(t, 1))
		w.pauses, w.eastOnly = pauses, true
		if err := w.run(slices.Values(remaining)); err != nil {
			t.Errorf("%v\nlogs and disks: %s", err, w.dir)
		} else if !t.Failed() && !exceeds(pauses) {
			w.removeLogs()
		}
		if len(w.steps) == 0 {
			break
		}
		remaining = remaining[len(w.steps):]
	}
	t.Log(pauseTable(pauses))
	if exceeds(pauses) {
		t.Errorf("a pause is longer than %v", pauseLimit)
	}
}

func exceeds(pauses map[step]time.Duration) bool {
	for _, pause := range pauses {
		if pause > pauseLimit {
			return true
		}
	}
	return false
}

func pauseTable(pauses map[step]time.Duration) string {
	var table strings.Builder
	fmt.Fprintf(&table, "the longest pause of a client behind a sidecar, in seconds:\n| Fault | %s | %s | %s |\n|---|--:|--:|--:|", onLeader, onPrimary, onReplica)
	for _, name := range greyActions {
		fmt.Fprintf(&table, "\n| %s |", name)
		for _, role := range anyRole {
			if pause, measured := pauses[step{name, role}]; measured {
				fmt.Fprintf(&table, " %.1f", pause.Seconds())
			}
			table.WriteString(" |")
		}
	}
	return table.String()
}
