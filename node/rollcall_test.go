package node

import (
	"fmt"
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
		"nodes/ is not read yet":    {nil, time.Hour, true},
		"alone":                     {[]nodes{{}}, 0, false},
		"all are silent":            {[]nodes{{p, r}, {p, r}}, rollCallFor - 1, true},
		"for too long":              {[]nodes{{p, r}}, rollCallFor, false},
		"one replica has spoken":    {[]nodes{{p, r}, {p, said("r", RoleReplica, 1, 6)}}, 0, true},
		"the primary hands over":    {[]nodes{{p, r}, {said("p", RoleReplica, 1, 6), r}}, 0, false},
		"the primary began anew":    {[]nodes{{p, r}, {said("p", RoleReplica, 6, 6), r}}, 0, true},
		"the primary is gone":       {[]nodes{{p, r}, {r}}, 0, true},
		"an older word has come":    {[]nodes{{p}, {said("p", RolePrimary, 1, 4)}}, 0, true},
		"all have spoken or gone":   {[]nodes{{p, r}, {said("r", RoleReplica, 6, 6)}}, 0, false},
		"who came later has spoken": {[]nodes{{}, {r}}, 0, false},
	} {
		var call rollCall
		now := time.Now()
		for _, peers := range c.seen {
			call.saw(now, peers)
		}
		if got := call.open(now.Add(c.after)); got != c.open {
			t.Errorf("%s: open is %v", name, got)
		}
		if call.logWentOn(); call.open(now) {
			t.Errorf("%s: open though the log goes on", name)
		}
	}
}

// The last term is signed, as after a planned hand-over or by an agent, so no lease holds the newcomer back.
func TestNewcomerWaitsForTheWordOfOthers(t *testing.T) {
	cfg := Config{
		Cluster: fmt.Sprintf("c%d", clusters.Add(1)), NodeID: "n1", Listen: "127.0.0.1:0",
		Etcd: etcd, Store: testStore(t), LeaseTTL: longLease,
	}
	n, stop := beginNode(t, cfg)
	waitRole(t, n, RolePrimary)
	stop()
	silent, err := n.shard.Register(t.Context(), etcdfence.NodeInfo{ID: "n2", Role: RoleReplica.String()})
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	began := time.Now()
	waitRole(t, runNode(t, cfg), RolePrimary)
	if took := time.Since(began); took < rollCallFor {
		t.Errorf("it led after %v, and n2 has %v to say how far the log went", took, rollCallFor)
	}
}
