package operator

import (
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/server/home"
)

func TestUndeferrable(t *testing.T) {
	set := func(name, value string) home.Amendments {
		return home.Amendments{Settings: map[string]string{name: value}}
	}
	key := func(id string) home.Amendments {
		return home.Amendments{AccessKey: &home.AccessKey{ID: id, Secret: id}}
	}
	const west = home.MirrorStore + "west"
	for name, c := range map[string]struct {
		was, next home.Amendments
		refused   bool
	}{
		"tuning":               {set("segment-age", "1s"), set("segment-age", "2s"), false},
		"a new mirror store":   {set(west, ""), set(west, "s3://a"), false},
		"a moved mirror store": {set(west, "s3://a"), set(west, "s3://b"), true},
		"another CA":           {set("store-ca", "a"), set("store-ca", "b"), true},
		"new keys":             {key("a"), key("b"), false},
		"dropped keys":         {key("a"), key(""), true},
		"keys dropped earlier": {key(""), key(""), false},
	} {
		if why := undeferrable(c.was, c.next, home.Shared{}); (why != "") != c.refused {
			t.Errorf("%s: %q", name, why)
		}
	}
}

func TestDeferCluster(t *testing.T) {
	d, clusters := departureOfA(), []wire.Resource[spec.Cluster]{{Spec: spec.Cluster{Name: "shop", EngineVersion: "v1", NodeMemory: 1 << 30}}}
	for i, c := range []struct {
		change func()
		want   string
	}{
		{func() {}, ""},
		{func() { d.with("b", "other", "primary") }, "2 without enough memory"},
		{func() { delete(d.fleet.Hosts, "b") }, ""},     // its agent restarts
		{func() { delete(d.survey.Statuses, "a") }, ""}, // one missed answer
		{func() { delete(d.fleet.Hosts, "a") }, "Bring back or replace a"},
	} {
		c.change()
		if got := deferCluster(d.survey, d.fleet, clusters, "shop"); !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("step %d: got %q, want %q", i, got, c.want)
		}
		if _, err := deferClusters(d.survey, d.fleet, clusters, []string{"shop"}, "keys are dropped"); (err != nil) != (c.want != "") {
			t.Errorf("step %d: an urgent change: %v", i, err)
		}
	}
}
