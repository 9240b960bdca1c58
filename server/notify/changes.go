package notify

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/control/store"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/server/peer"
	"github.com/redoubtdb/redoubt/server/webhook"
)

const (
	// raiseAfter is less than the time between two health checks, so the second one that finds a condition announces it.
	raiseAfter = 3 * time.Second
	// raiseUnknownAfter is longer, because reports are often late for a moment.
	raiseUnknownAfter = 2 * time.Minute
	// clearAfter keeps a condition that comes and goes from being announced each time.
	clearAfter = 10 * time.Second
	// repeatAfter is how long the same event is not announced again. A failing job records one at each attempt.
	repeatAfter = 10 * time.Minute

	// A message has at most maxChanges conditions, and about as many events. The rest follows in the next round.
	maxChanges = 10
	// maxRunes bounds each text of a change, and so the size of the ledger in etcd.
	maxRunes = 500
)

// announced is a condition that the receiver was told about.
type announced struct {
	wire.Condition
	// Improved is the first of the consecutive checks that have found it less severe, or not at all.
	Improved time.Time `json:"improved,omitzero"`
}

func sameSubject(a, b wire.Condition) bool {
	return a.Code == b.Code && a.Cluster == b.Cluster && a.Machine == b.Machine && a.Part == b.Part
}

// compareConditions returns what to announce of a check, and what has then been announced.
func compareConditions(before []announced, h wire.Health) (after []announced, changes []webhook.Change) {
	after = slices.Clone(before)
	announce := func(kind webhook.Kind, c wire.Condition) announced {
		c.Message, c.Advice = webhook.Clip(c.Message, maxRunes), webhook.Clip(c.Advice, maxRunes)
		if kind == webhook.Cleared {
			c.Advice = ""
		}
		changes = append(changes, webhook.Change{
			Kind: kind, Code: c.Code, Severity: c.Severity, Cluster: c.Cluster, Machine: c.Machine, Part: c.Part,
			Since: c.Since, Message: c.Message, Advice: c.Advice, Runbook: c.Runbook,
		})
		c.Advice = "" // the ledger does not need it
		return announced{Condition: c}
	}

	// Bad news comes first. A check lists the most severe conditions first.
	for _, c := range h.Conditions {
		i := slices.IndexFunc(after, func(a announced) bool { return sameSubject(a.Condition, c) })
		switch {
		case len(changes) == maxChanges:
		case i < 0 && worthRaising(c, h.Checked):
			after = append(after, announce(webhook.Raised, c))
		case i >= 0 && c.Severity.Compare(after[i].Severity) > 0:
			after[i] = announce(webhook.Raised, c)
		}
	}

	var open []announced
	for _, a := range after {
		i := slices.IndexFunc(h.Conditions, func(c wire.Condition) bool { return sameSubject(a.Condition, c) })
		switch {
		case i >= 0 && h.Conditions[i].Severity.Compare(a.Severity) >= 0, i < 0 && !wasChecked(a.Condition, h):
			a.Improved = time.Time{}
		case a.Improved.IsZero():
			a.Improved = h.Checked
		case h.Checked.Sub(a.Improved).Abs() < clearAfter, len(changes) == maxChanges:
		case i >= 0:
			a = announce(webhook.Raised, h.Conditions[i])
		default:
			announce(webhook.Cleared, a.Condition)
			continue
		}
		open = append(open, a)
	}
	return open, changes
}

func worthRaising(c wire.Condition, now time.Time) bool {
	switch {
	case c.Code == condition.WebhookFailing: // it would arrive only once it is over
		return false
	case c.Severity == wire.SeverityUnknown:
		return now.Sub(c.Since) >= raiseUnknownAfter
	}
	return now.Sub(c.Since) >= raiseAfter
}

// wasChecked reports whether a check could have found a condition. If not, its absence is no good news.
func wasChecked(c wire.Condition, h wire.Health) bool {
	if c.Cluster != "" {
		return !slices.ContainsFunc(h.Conditions, func(other wire.Condition) bool {
			return other.Code == condition.RecoveryUnfinished || other.Code == condition.ReportMissing && other.Part == "clusters"
		})
	}
	return !slices.ContainsFunc(h.Machines, func(m wire.MachineHealth) bool { return m.Name == c.Machine && m.Status == machineDown })
}

// machineDown is the wire.MachineHealth.Status of a server that does not answer.
const machineDown = "down"

var (
	// repeatConditions are the warnings that are announced as conditions.
	repeatConditions = []string{condition.MachineDown, condition.NoQuorum, "Blocked"}
	// notable are the events that are no warnings, but that applications may notice, or that cannot be undone.
	notable = []string{"FailoverRequested", "Handover", "RegionRole", "Rollback", "LiveRestoreEnded", "ClusterDeleted", "VoteMoved", "EndpointReopened"}
)

func isImportant(e wire.Event) bool {
	if e.Type == wire.Warning {
		return !slices.Contains(repeatConditions, e.Reason)
	}
	return slices.Contains(notable, e.Reason)
}

// eventCursor says which events have been dealt with.
type eventCursor struct {
	Revision int64 `json:"revision"`
	// Recent has the time at which each of the latest warnings was announced, by a digest of its content.
	Recent map[string]time.Time `json:"recent,omitempty"`
}

// selectEvents returns what to announce of the events after a cursor, and the next cursor.
func selectEvents(before eventCursor, events []store.Recorded, now time.Time) (after eventCursor, changes []webhook.Change) {
	after = eventCursor{Revision: before.Revision, Recent: map[string]time.Time{}}
	maps.Copy(after.Recent, before.Recent)
	maps.DeleteFunc(after.Recent, func(_ string, at time.Time) bool { return now.Sub(at).Abs() >= repeatAfter })

	for _, e := range events {
		// The cursor cannot point between the events of one transaction.
		if len(changes) >= maxChanges && e.Revision > after.Revision {
			break
		}
		after.Revision = e.Revision

		digest := fmt.Sprintf("%.8x", sha256.Sum256(fmt.Appendln(nil, e.Resource, e.Reason, e.Message)))
		_, repeated := after.Recent[digest]
		if repeated || !isImportant(e.Event) {
			continue
		}

		c := webhook.Change{Kind: webhook.Event, Code: e.Reason, Severity: webhook.Info, Resource: e.Resource, Since: e.Time, Message: webhook.Clip(e.Message, maxRunes)}
		if e.Type == wire.Warning {
			c.Severity = wire.SeverityWarning
			after.Recent[digest] = now
		}
		changes = append(changes, c)
	}
	return after, changes
}

// outageStagger is how long a server waits for each one before it. It exceeds the time by which their checks can differ.
const outageStagger = 30 * time.Second

// mayAnnounceOutage decides whether a server announces that it has had no quorum for some time. others are the servers
// that answer it. They take turns by name, so that one that cannot deliver only delays the message.
func mayAnnounceOutage(self string, lasted time.Duration, others map[string]peer.NotifierStatus) bool {
	var wait time.Duration
	for name, other := range others {
		// If another server has a quorum, etcd has a leader, which reports what is wrong with this one.
		if other.Quorum || other.ReportsOutage {
			return false
		}
		if other.HasWebhook && name < self {
			wait += outageStagger
		}
	}
	return lasted >= wait
}

// outageOf reduces a check to its lack of a quorum, whose message also names the servers that are down. Conditions of
// their own would be announced again by the next leader.
func outageOf(h wire.Health) wire.Health {
	var down []string
	for _, m := range h.Machines {
		if m.Status == machineDown {
			down = append(down, m.Name)
		}
	}

	outage := wire.Health{Checked: h.Checked}
	for _, c := range h.Conditions {
		if c.Code != condition.NoQuorum && c.Code != condition.EtcdDataLost {
			continue
		}
		if len(down) > 0 {
			c.Message += "; no answer from " + strings.Join(down, ", ")
		}
		outage.Conditions = append(outage.Conditions, c)
	}
	return outage
}
