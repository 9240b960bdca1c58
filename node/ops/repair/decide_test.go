package repair

import (
	"fmt"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/snapshot/verdict"
)

func TestDecisions(t *testing.T) {
	now := time.Unix(1e9, 0)
	found := func(o verdict.Outcome, differs bool) *verdict.Verdict {
		return &verdict.Verdict{Outcome: o, Time: now, Nodes: []verdict.Node{{Differs: differs}}, Storage: verdict.Storage{Compared: true}}
	}
	unverified := found(verdict.ReplicaDiffers, true)
	unverified.Storage.Compared = false
	repaired, logWon := etcdfence.Repair{Generation: 1, Floor: 1}, etcdfence.Repair{Rejected: now.UnixNano()}
	const replica, primary = engine.Replica, engine.Primary
	for name, c := range map[string]struct {
		facts
		want      cause
		publishes bool
	}{
		"healthy":              {facts{role: replica}, cause{}, true},
		"standby":              {facts{role: replica, standby: true}, cause{}, false},
		"outvoted":             {facts{role: replica, verdict: found(verdict.ReplicaDiffers, true)}, outvoted, false},
		"another is outvoted":  {facts{role: replica, verdict: found(verdict.ReplicaDiffers, false)}, cause{}, true},
		"reloaded since":       {facts{role: replica, verdict: found(verdict.ReplicaDiffers, true), data: 1}, cause{}, false},
		"promoted since":       {facts{role: primary, verdict: found(verdict.ReplicaDiffers, true)}, cause{}, false},
		"storage not verified": {facts{role: replica, verdict: unverified}, cause{}, false},
		"former primary":       {facts{role: replica, verdict: found(verdict.PrimaryDiffers, true)}, cause{}, false},
		"undecided":            {facts{role: replica, verdict: found(verdict.Undecided, true)}, cause{}, false},
		"log was kept":         {facts{role: replica, verdict: found(verdict.Undecided, true), record: logWon}, rejected, false},
		"standby's log kept":   {facts{role: replica, verdict: found(verdict.StorageDiffers, false), record: logWon}, rejected, false},
		"agrees with kept log": {facts{role: replica, verdict: found(verdict.PrimaryDiffers, false), record: logWon}, cause{}, true},
		"loaded before repair": {facts{role: replica, record: repaired}, outOfDate, false},
		"loaded after repair":  {facts{role: replica, record: repaired, loaded: 1}, cause{}, true},
		"sole primary":         {facts{role: primary, record: repaired}, cause{}, true},
		"replicas have halted": {facts{role: primary, peers: []etcdfence.NodeInfo{{Repair: etcdfence.NodeRepair{Halted: true}}}}, cause{}, false},
	} {
		c.record.Request = etcdfence.RepairRequest{ID: "1", Action: etcdfence.PublishSnapshot, Time: now}
		if got, publishes := c.quarantine(), c.mayClaim(now); got != c.want || publishes != c.publishes {
			t.Errorf("%s: quarantine %+v, publishes %v", name, got, publishes)
		}
		if c.mayClaim(now.Add(etcdfence.RepairClaimTime)) {
			t.Errorf("%s: claims an expired request", name)
		}
	}

	f := facts{role: primary, verdict: found(verdict.StorageDiffers, false)}
	f.record.Request = etcdfence.RepairRequest{Action: etcdfence.KeepNodes, Time: now.Add(-time.Minute), Done: true}
	if f.mustRepairStorage(now) || !f.mustRepairStorage(now.Add(keepNodesEvery)) {
		t.Error("a recurring fault of storage is not repaired once per interval")
	}
}

func TestTooFewDatabasesCauseNoQuarantine(t *testing.T) {
	if Quarantines(fmt.Errorf("load: %w", command.ErrNoDatabase)) || !Quarantines(fmt.Errorf("load: %w", command.ErrBadEffect)) {
		t.Fail()
	}
}

func TestDoubtOutlastsTheRecords(t *testing.T) {
	at := func(second int64, o verdict.Outcome) facts {
		return facts{verdict: &verdict.Verdict{Outcome: o, Time: time.Unix(second, 0), Nodes: []verdict.Node{{Differs: o == verdict.PrimaryDiffers}}}}
	}
	var d doubt
	for i, step := range []struct {
		facts
		want bool
	}{
		{at(1, verdict.Equal), false},
		{at(2, verdict.PrimaryDiffers), true},
		{facts{}, true},              // etcd was lost
		{at(1, verdict.Equal), true}, // or restored
		{at(3, verdict.Equal), false},
		{at(4, verdict.StorageDiffers), true},
		{facts{data: 1}, false},
		{facts{role: engine.Primary, peers: []etcdfence.NodeInfo{{Repair: etcdfence.NodeRepair{Halted: true}}}}, true},
	} {
		if d.observe(step.facts); d.raised != step.want {
			t.Errorf("step %d: %+v", i, d)
		}
	}
}
