package reconcile

import (
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/etcdfence"
)

// keyAdded is an update whose only node runs with the new key.
func keyAdded(e etcdfence.NodeEncryption) func(*Input) {
	return func(in *Input) {
		ask(func(c *spec.Cluster) { c.KMSKeyARN = "file:/key" })(in)
		in.Assigned[0].Parameters = map[string]string{keysFlag: "file:/key"}
		e.MasterKey = "file#1"
		in.Nodes[0].Encryption = e
		in.Operations = []Operation{{ID: "1", Kind: "update", Version: in.Cluster.Version, State: OpPending}}
	}
}

func TestAddedKeyIsCompleteOnceTheLogIsEncrypted(t *testing.T) {
	waiting := keyAdded(etcdfence.NodeEncryption{Waits: "the standby lacks the key"})
	for name, c := range map[string]struct {
		in          Input
		state, text string
	}{
		"about to begin": {scene(0, keyAdded(etcdfence.NodeEncryption{Holds: 1})), OpRunning, "until shard 0 encrypts"},
		"waiting":        {scene(0, waiting), OpRunning, "clear text: the standby lacks the key"},
		"for too long":   {scene(0, waiting, func(in *Input) { in.Stalled = noon.Add(-time.Hour) }), OpFailed, "clear text"},
		"encrypted":      {scene(0, keyAdded(etcdfence.NodeEncryption{Holds: 1, Writes: 1})), OpDone, ""},
		"standby":        {scene(0, keyAdded(etcdfence.NodeEncryption{}), func(in *Input) { in.Region.Following = true }), OpDone, ""},
	} {
		if op := Decide(c.in).Operations[0]; op.State != c.state || !strings.Contains(op.Text, c.text) {
			t.Errorf("%s: %+v, want %s with %q", name, op, c.state, c.text)
		}
	}
}

func TestOnlyANodeThatHasExitedCountsAsRemoved(t *testing.T) {
	for state, want := range map[fleet.State]int{fleet.Stopped: 1, fleet.Running: 0} {
		stop := node(2, func(a *Assigned, _ *etcdfence.NodeInfo) { a.Goal, a.Status.State = fleet.Stop, state })
		in := scene(1, keyAdded(etcdfence.NodeEncryption{}), replicas(0), stop, unregistered(2), host("b1", gone(time.Hour)))
		if got := Decide(in).Removed; len(got) != want {
			t.Errorf("%s: removed %+v", state, got)
		}
	}
}

// A standby has carried out its spec without encrypting anything, and then becomes the primary.
func TestPrimaryInClearTextIsModifying(t *testing.T) {
	for want, e := range map[spec.Phase]etcdfence.NodeEncryption{spec.Modifying: {}, spec.Available: {Holds: 1, Writes: 1}} {
		for _, missing := range []int{0, 1} {
			in := scene(0, keyAdded(e), replicas(missing))
			in.Cluster.Status.ObservedVersion = in.Cluster.Version
			if got := Decide(in).Status.Status; got != want {
				t.Errorf("%+v with %d missing replicas: %s, want %s", e, missing, got, want)
			}
		}
	}
}
