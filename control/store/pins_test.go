package store

import (
	"testing"

	"github.com/redoubtdb/redoubt/control/spec"
)

func TestRecordOfAPinEndsWithThePin(t *testing.T) {
	s, ctx, c := open(t, Options{}), t.Context(), aCluster("shop")
	c.UpgradePolicy = spec.UpgradePinned
	created := must(s.Clusters.Create(ctx, "alice", c))(t)
	must(s.etcd.Do(ctx, put(pinsPrefix+"shop", created.Created)))(t)
	recorded := func() bool { return must(s.etcd.Get(ctx, pinsPrefix+"shop"))(t).Count > 0 }

	c.Description = "still pinned"
	must(s.Clusters.Update(ctx, "alice", "shop", 1, c))(t)
	if !recorded() {
		t.Error("another change has deleted the record")
	}
	c.UpgradePolicy = ""
	must(s.Clusters.Update(ctx, "alice", "shop", 2, c))(t)
	if recorded() {
		t.Error("a server of 880de4ed would pin the cluster again")
	}
}
