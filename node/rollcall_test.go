package node

import (
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
)

func TestRollCall(t *testing.T) {
	type nodes = []etcdfence.NodeInfo
	said := func(id string, role Role, started, updated int64) etcdfence.NodeInfo {
		return etcdfence.NodeInfo{ID: id, Role: role.String(), Started: time.Unix(started, 0), Updated: time.Unix(updated, 0)}
	}
	p, r := said("p", RolePrimary, 1, 5), said("r", RoleReplica, 1, 5)
	for name, c := range map[string]struct {
		seen  []nodes
		after time.Duration
		open  bool
	}{
		"nodes/ is not read yet":    {nil, rollCallFor, true},
		"alone":                     {[]nodes{{}}, rollCallFor - 1, true},
		"all are silent":            {[]nodes{{p, r}, {p, r}}, rollCallFor - 1, true},
		"for too long":              {[]nodes{{p, r}}, rollCallFor, false},
		"one replica has spoken":    {[]nodes{{p, r}, {p, said("r", RoleReplica, 1, 6)}}, 0, true},
		"the primary hands over":    {[]nodes{{p, r}, {said("p", RoleReplica, 1, 6), r}}, 0, false},
		"the primary has restarted": {[]nodes{{p, r}, {said("p", RoleReplica, 6, 6), r}}, 0, true},
		"the primary is gone":       {[]nodes{{p, r}, {r}}, 0, false},
		"an older word has come":    {[]nodes{{p}, {said("p", RolePrimary, 1, 4)}}, 0, true},
		"the only replica is gone":  {[]nodes{{r}, {}}, 0, true},
	} {
		var call rollCall
		now := time.Now()
		call.reached(now)
		for _, peers := range c.seen {
			call.saw(peers)
		}
		if got := call.open(now.Add(c.after), false); got != c.open {
			t.Errorf("%s: open is %v", name, got)
		}
		if call.saw(nil); call.open(now, true) {
			t.Errorf("%s: open though it is needless", name)
		}
		if call.logWentOn(); call.open(now, false) {
			t.Errorf("%s: open though the log goes on", name)
		}
	}
}

func TestRollCallAfterLapse(t *testing.T) {
	var call rollCall
	now := time.Now()
	call.saw(nil)
	call.logWentOn()
	check := func(when string, open, due bool) {
		t.Helper()
		if _, isDue := call.unverified(); call.open(now, true) != open || isDue != due {
			t.Errorf("%s: open is %v, verification due %v", when, call.open(now, true), isDue)
		}
	}
	check("before the first contact", true, false)
	for range 3 {
		call.reached(now)
		now = now.Add(contactLapse)
		check("in contact", false, false)
	}
	for range 2 {
		now = now.Add(contactLapse)
		check("out of contact", true, false)
		call.reached(now)
		call.logWentOn()
		check("back in contact", true, true)
		now = now.Add(rollCallFor)
		check("after the roll call", false, true)
		period, _ := call.unverified()
		call.markVerified(period)
		check("verified", false, false)
	}
}

// The last term is signed, so no lease holds the newcomer back, and no other node is registered, as in a backup
// that is older than the nodes that run.
func TestNewcomerWaitsForTheWordOfOthers(t *testing.T) {
	simulate(t, func(t *testing.T, s simulated) {
		n, stop := beginNode(t, s.config("n1"))
		waitRole(t, n, RolePrimary)
		stop()
		began := time.Now()
		waitRole(t, runNode(t, s.config("n1")), RolePrimary)
		if took := time.Since(began); took < rollCallFor {
			t.Errorf("it led after %v, and other nodes have %v to say how far the log went", took, rollCallFor)
		}
	})
}
