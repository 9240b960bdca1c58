package reconcile

import (
	"context"
	"maps"
	"slices"
	"testing"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/spec"
)

func TestDefaultsSetMaxMemory(t *testing.T) {
	version := func(v int) func(*Input) { return ask(func(c *spec.Cluster) { c.DefaultsVersion = v }) }
	if made := Decide(scene(1, version(spec.DefaultsV1))); len(made.Actions) > 0 {
		t.Errorf("version 1 changes an existing cluster: %v", made.Actions)
	}
	want := map[string]string{"maxmemory": "678218940"}
	if made := Decide(scene(1, version(spec.DefaultsV2))); len(made.Actions) != 1 || !maps.Equal(made.Actions[0].(Assign).Parameters, want) {
		t.Errorf("version 2: %+v", made.Actions)
	}
	has := moved(func(a *fleet.Assignment) { a.Parameters = want })
	if made := Decide(scene(1, version(spec.DefaultsV2), node(1, has), node(2, has))); len(made.Actions) > 0 || made.Status.ParameterGroupStatus != spec.InSync {
		t.Errorf("after the restarts: %+v", made)
	}
}

// groupPerValue has clusters whose groups are named after their follow-etcd-leader.
type groupPerValue struct {
	Store
	all map[string]*Cluster
}

func (s groupPerValue) Clusters(context.Context) ([]string, error) {
	return slices.Collect(maps.Keys(s.all)), nil
}

func (s groupPerValue) Cluster(_ context.Context, name string) (*Cluster, error) {
	return s.all[name], nil
}

func (groupPerValue) Parameters(_ context.Context, group string) (p Parameters, _ error) {
	if group != "" {
		p.Values = map[string]string{followParameter: group}
	}
	return p, nil
}

type threeCores struct{ Fleet }

func (threeCores) View(context.Context) (View, error) {
	return View{Hosts: []fleet.Host{{ID: "host", CPUs: 3}}}, nil
}

func TestDefaultsFollowEtcdLeader(t *testing.T) {
	store := groupPerValue{all: map[string]*Cluster{}}
	d := New(Config{Store: store, Fleet: threeCores{}})
	for _, k := range []struct {
		spec.Cluster
		want string
	}{
		{spec.Cluster{Name: "1-existing"}, ""},
		{spec.Cluster{Name: "2-cluster-mode", DefaultsVersion: 2, ClusterMode: spec.ModeEnabled}, ""},
		{spec.Cluster{Name: "3-opted-out", DefaultsVersion: 2, ParameterGroupName: "no"}, "no"},
		{spec.Cluster{Name: "4-opted-in", ParameterGroupName: "yes"}, "yes"},
		{spec.Cluster{Name: "5-new", DefaultsVersion: 2}, "yes"},
		{spec.Cluster{Name: "6-no-core-left", DefaultsVersion: 2}, ""},
	} {
		k.NumShards = 1
		c := &Cluster{Name: k.Name, Spec: k.Cluster, Status: spec.ClusterStatus{Shards: []spec.ShardStatus{{Nodes: []spec.NodeStatus{{Host: "host"}}}}}}
		store.all[c.Name] = c
		group, _ := store.Parameters(t.Context(), k.ParameterGroupName)
		defaults, err := d.defaults(t.Context(), c, group.Values)
		if got := spec.Overlay(defaults.Parameters(), group.Values); err != nil || got[followParameter] != k.want {
			t.Errorf("%s: %v, %v", c.Name, got, err)
		}
	}
}

func TestDefaultsAreNotInherited(t *testing.T) {
	const key = "parameters/" + followParameter
	set := func(value string) string { return project(Access{}, map[string]string{followParameter: value})[key] }
	for name, c := range map[string]struct {
		local, actual string
		want          Settings
	}{
		"a default there":          {"", onByDefault, nil},
		"turned on there":          {"", set("yes"), Settings{key: set("yes")}},
		"turned off there":         {"", set("no"), Settings{key: set("no")}},
		"a default there, and off": {set("no"), onByDefault, Settings{key: ""}},
	} {
		local, actual := Settings{key: c.local}, Settings{key: c.actual}
		standby := Inheritance{Following: true, Local: local}
		if got := standby.Overrides(1, local, actual); !maps.Equal(got, c.want) {
			t.Errorf("%s: the promoted cluster inherits %v, want %v", name, got, c.want)
		}
	}
}
