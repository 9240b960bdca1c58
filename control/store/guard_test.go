package store

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/control/spec"
)

func TestOlderControlPlanesSkipClusterMode(t *testing.T) {
	s := open(t, Options{})
	ctx, f := t.Context(), elect(t, s)
	check := func(name, status string, skipped bool) {
		t.Helper()
		if got := must(s.Clusters.Get(ctx, name))(t).Status; string(got) != status {
			t.Errorf("the status is %q, want %q", got, status)
		}
		var older struct{ Status spec.ClusterStatus }
		err := json.Unmarshal(must(s.etcd.Get(ctx, s.Clusters.key(name)))(t).Kvs[0].Value, &older)
		if (err != nil) != skipped || skipped && !strings.Contains(err.Error(), "requires a newer control plane") {
			t.Errorf("an older control plane gets the error %v", err)
		}
	}
	const available = `{"status":"available"}`
	for name, shards := range map[string]int{"standalone": 1, "sharded": 2} {
		c := aCluster(name)
		c.NumShards = shards
		must(s.Clusters.Create(ctx, "alice", c))(t)
		check(name, "", shards > 1)
		if err := s.Clusters.SetStatus(ctx, f, name, []byte(available)); err != nil {
			t.Fatal(err)
		}
		check(name, available, shards > 1)
		c.NumShards = 3
		must(s.Clusters.Update(ctx, "alice", name, 1, c))(t)
		check(name, available, true)
		must(s.Clusters.Delete(ctx, "alice", name, DeleteOptions{}))(t)
		check(name, available, true)
	}
}
