package plane

import (
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/control/fleet"
)

func TestAuthWaitsForAllWhomItWouldLockOut(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*etcdClients)
		want   string
	}{
		"nobody":                  {func(*etcdClients) {}, ""},
		"an older agent":          {func(c *etcdClients) { c.Hosts["a"] = fleet.Host{} }, "host a needs an agent"},
		"another host's name":     {func(c *etcdClients) { c.Hosts["b"] = c.Hosts["a"] }, "redoubt-host:b"},
		"not admitted":            {func(c *etcdClients) { c.users = nil }, "control admit a"},
		"a relay alone":           {func(c *etcdClients) { c.relays = []string{"b"} }, "host b has a relay"},
		"an agent that is away":   {func(c *etcdClients) { c.Hosts, c.relays = nil, nil }, "node shop/n"},
		"a node started by hand":  {func(c *etcdClients) { c.nodes = []string{"own/n"} }, "node own/n"},
		"the agent's certificate": {func(c *etcdClients) { c.Assigned["a"]["n"] = fleet.Assignment{Cluster: "shop", Goal: fleet.Run} }, "node shop/n"},
		"not restarted yet":       {func(c *etcdClients) { c.Statuses["a"]["n"] = fleet.Status{Generation: 1, State: fleet.Running} }, "node shop/n"},
		"refused by etcd":         {func(c *etcdClients) { c.Statuses["a"]["n"] = fleet.Status{Generation: 2, State: fleet.BackingOff} }, "node shop/n"},
		"others in this etcd":     {func(c *etcdClients) { c.concerns = []string{"keys of other programs"} }, "keys of other programs"},
	} {
		all := etcdClients{users: []string{"redoubt-host:a"}, nodes: []string{"shop/n"}, relays: []string{"a"}, Overview: fleet.Overview{
			Hosts:    map[string]fleet.Host{"a": {EtcdUser: "redoubt-host:a"}},
			Assigned: map[string]map[string]fleet.Assignment{"a": {"n": {Cluster: "shop", Goal: fleet.Run, Generation: 2, Etcd: &fleet.TLS{}}}},
			Statuses: map[string]map[string]fleet.Status{"a": {"n": {Generation: 2, State: fleet.Running}}},
		}}
		c.change(&all)
		if got := strings.Join(all.lockedOut(), "; "); !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}
