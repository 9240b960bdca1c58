package notify

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/control/store"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/server/peer"
	"github.com/redoubtdb/redoubt/server/webhook"
)

var start = time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)

// check returns a result in which the conditions have lasted since start. Each is "SEVERITY CODE [FIELD=VALUE]", and
// "down" adds a server c that does not answer.
func check(at time.Time, conditions string) wire.Health {
	h := wire.Health{Checked: at}
	for text := range strings.SplitSeq(conditions, ", ") {
		words := strings.Fields(text)
		switch len(words) {
		case 0:
			continue
		case 1:
			h.Machines = []wire.MachineHealth{{Name: "a", Status: "ready"}, {Name: "c", Status: words[0]}}
			continue
		}
		c := wire.Condition{Severity: wire.Severity(words[0]), Code: words[1], Since: start}
		if len(words) > 2 {
			field, value, _ := strings.Cut(words[2], "=")
			*map[string]*string{"cluster": &c.Cluster, "machine": &c.Machine, "part": &c.Part}[field] = value
		}
		h.Conditions = append(h.Conditions, c)
	}
	h.State = wire.StateOf(h.Conditions)
	return h
}

func describe(changes []webhook.Change) string {
	var all []string
	for _, c := range changes {
		all = append(all, fmt.Sprint(c.Kind, " ", c.Severity, " ", c.Code))
	}
	return strings.Join(all, ", ")
}

func TestCompareConditions(t *testing.T) {
	type step struct {
		second      int
		found, want string
	}
	raised := step{5, "warning A", "raised warning A"}
	for name, steps := range map[string][]step{
		"one check only":    {{0, "critical A", ""}, {5, "", ""}, {60, "", ""}},
		"announced once":    {{0, "warning A", ""}, raised, {10, "warning A", ""}},
		"cleared once":      {raised, {10, "", ""}, {15, "", ""}, {20, "", "cleared warning A"}, {60, "", ""}},
		"same check again":  {raised, {10, "", ""}, {10, "", ""}, {10, "", ""}},
		"comes and goes":    {raised, {10, "", ""}, {15, "warning A", ""}, {20, "", ""}, {25, "warning A", ""}},
		"worse, and better": {raised, {10, "critical A", "raised critical A"}, {15, "warning A", ""}, {25, "warning A", "raised warning A"}, {60, "warning A", ""}},
		"late report":       {{60, "unknown A", ""}, {120, "unknown A", "raised unknown A"}},
		"own failure":       {{60, "warning WebhookFailing", ""}},
		"another subject": {
			{5, "warning A machine=a", "raised warning A"},
			{10, "warning A machine=a, warning A machine=b, warning A cluster=a, warning A part=a", "raised warning A, raised warning A, raised warning A"},
		},
		"machine is down": {
			{5, "warning DiskSpace machine=c", "raised warning DiskSpace"}, {10, "down", ""}, {60, "down", ""},
			{65, "ready", ""}, {75, "ready", "cleared warning DiskSpace"},
		},
		"recovery": {
			{5, "critical A cluster=shop, critical RecoveryUnfinished", "raised critical A, raised critical RecoveryUnfinished"},
			{10, "critical RecoveryUnfinished", ""}, {60, "critical RecoveryUnfinished", ""},
		},
		"clusters are unreadable": {
			{5, "critical A cluster=shop", "raised critical A"}, {10, "unknown ReportMissing part=clusters", ""}, {60, "unknown ReportMissing part=clusters", ""},
		},
	} {
		var open []announced
		for _, s := range steps {
			var changes []webhook.Change
			open, changes = compareConditions(open, check(start.Add(time.Duration(s.second)*time.Second), s.found))
			if got := describe(changes); got != s.want {
				t.Errorf("%s, at %d s: got %q, want %q", name, s.second, got, s.want)
			}
		}
	}
}

func TestManyConditionsTakeSeveralMessages(t *testing.T) {
	many := wire.Health{Checked: start.Add(time.Minute)}
	for i := range 2*maxChanges + 1 {
		many.Conditions = append(many.Conditions, wire.Condition{Severity: wire.SeverityWarning, Cluster: fmt.Sprint(i), Since: start, Message: strings.Repeat("x", 9999)})
	}
	gone, later := check(start.Add(2*time.Minute), ""), check(start.Add(3*time.Minute), "")

	var open []announced
	var sizes []int
	for _, h := range []wire.Health{many, many, many, many, gone, later, later, later, later} {
		var changes []webhook.Change
		open, changes = compareConditions(open, h)
		sizes = append(sizes, len(changes))
		if len(changes) > 0 && len([]rune(changes[0].Message)) > maxRunes {
			t.Error("a message is not clipped")
		}
	}
	if got := fmt.Sprint(sizes); got != "[10 10 1 0 0 10 10 1 0]" {
		t.Errorf("the messages have %s changes", got)
	}
}

func recorded(revision int64, kind wire.EventType, reason string) store.Recorded {
	return store.Recorded{Event: wire.Event{Type: kind, Reason: reason}, Revision: revision}
}

func TestSelectEvents(t *testing.T) {
	var cursor eventCursor
	for i, c := range []struct {
		after        time.Duration
		kind         wire.EventType
		reason, want string
	}{
		{0, wire.Normal, "AssignNode", ""},
		{0, wire.Warning, "MachineDown", ""},
		{0, wire.Warning, "NoQuorum", ""},
		{0, wire.Normal, "Handover", "event info Handover"},
		{0, wire.Normal, "Handover", "event info Handover"},
		{0, wire.Warning, "Snapshot", "event warning Snapshot"},
		{repeatAfter - time.Second, wire.Warning, "Snapshot", ""},
		{repeatAfter, wire.Warning, "Snapshot", "event warning Snapshot"},
	} {
		var changes []webhook.Change
		cursor, changes = selectEvents(cursor, []store.Recorded{recorded(int64(i+1), c.kind, c.reason)}, start.Add(c.after))
		if got := describe(changes); got != c.want || cursor.Revision != int64(i+1) {
			t.Errorf("event %d: got %q at revision %d, want %q", i+1, got, cursor.Revision, c.want)
		}
	}
}

func TestManyEventsEndWithATransaction(t *testing.T) {
	var events []store.Recorded
	for i := range 3 * maxChanges {
		events = append(events, recorded(int64(1+i/3), wire.Normal, "Handover"))
	}
	cursor, changes := selectEvents(eventCursor{}, events, start)
	if len(changes) != 12 || cursor.Revision != 4 {
		t.Errorf("%d changes up to revision %d", len(changes), cursor.Revision)
	}
}

func TestMayAnnounceOutage(t *testing.T) {
	type others = map[string]peer.NotifierStatus
	waiting := peer.NotifierStatus{HasWebhook: true}
	for name, c := range map[string]struct {
		lasted time.Duration
		others others
		want   bool
	}{
		"alone":                        {0, nil, true},
		"first by name":                {0, others{"d": waiting}, true},
		"second":                       {outageStagger - time.Second, others{"a": waiting}, false},
		"the first cannot deliver":     {outageStagger, others{"a": waiting}, true},
		"third":                        {outageStagger, others{"a": waiting, "b": waiting}, false},
		"the first has no webhook yet": {0, others{"a": {}}, true},
		"already announced":            {time.Hour, others{"d": {HasWebhook: true, ReportsOutage: true}}, false},
		"another has a quorum":         {time.Hour, others{"d": {HasWebhook: true, Quorum: true}}, false},
	} {
		if got := mayAnnounceOutage("c", c.lasted, c.others); got != c.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

func TestOutageOf(t *testing.T) {
	got := outageOf(check(start, "critical NoQuorum, warning MachineDown machine=c, down")).Conditions
	if len(got) != 1 || got[0].Code != "NoQuorum" || got[0].Message != "; no answer from c" {
		t.Errorf("%+v", got)
	}
}
