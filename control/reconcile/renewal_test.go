package reconcile

import (
	"slices"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/control/fleet"
)

// Each case runs until the decisions end, with agents that apply every renewal.
func TestCertificatesAreRenewedWhileANodeIsDown(t *testing.T) {
	const day = 24 * time.Hour
	type changes = []func(*Input)
	hostDown, nodeDown := host("c1", gone(day)), unregistered(3)
	newEtcdUsers := func(in *Input) {
		in.Trust.EtcdUsers = true
		for i := range in.Hosts {
			in.Hosts[i].EtcdUser = "host"
		}
	}
	fresh := scene(0, certificate(89*day)).Assigned[0].TLS
	for name, c := range map[string]struct {
		left    time.Duration
		changes changes
		want    []string
	}{
		"nothing is due":                 {31 * day, changes{hostDown, nodeDown}, nil},
		"a host is down":                 {29 * day, changes{hostDown, nodeDown}, []string{"a1", "b1"}},
		"a failing node delays renewals": {29 * day, changes{nodeDown}, nil},
		"but only for three days":        {26 * day, changes{nodeDown}, []string{"a1", "b1", "c1"}},
		"a rolling change is stuck":      {26 * day, changes{hostDown, nodeDown, moreMemory}, []string{"a1", "b1"}},
		"a change of etcd user is stuck": {26 * day, changes{hostDown, nodeDown, newEtcdUsers}, []string{"a1", "b1"}},
		"all have expired":               {-day, changes{unregistered(1), unregistered(2), nodeDown, leader(0)}, []string{"a1", "b1", "c1"}},
	} {
		in := scene(2, append(c.changes, secure, certificate(c.left), only("a1", "b1", "c1"))...)
		var got []string
		for range 5 {
			actions := Decide(in).Actions
			if len(actions) == 0 {
				break
			}
			a, _ := actions[0].(Assign)
			if len(actions) > 1 || !a.renews() || !a.Issue || a.IssueEtcd || a.Goal != fleet.Run || a.Memory != 1<<30 {
				t.Fatalf("%s: want one renewal that needs no restart, got %+v", name, actions)
			}
			got = append(got, a.Host)
			in.Assigned[slices.IndexFunc(in.Assigned, func(o Assigned) bool { return o.Node == a.Node })].TLS = fresh
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: renewed on %v, want %v", name, got, c.want)
		}
	}
}
