package store

import (
	"testing"

	"github.com/redoubtdb/redoubt/control/spec"
)

func TestPinOutlastsAnOlderControlPlane(t *testing.T) {
	s, ctx, c := open(t, Options{}), t.Context(), aCluster("shop")
	setPolicy := func(policy string) {
		r := must(s.Clusters.Get(ctx, "shop"))(t)
		r.Spec.UpgradePolicy = policy
		must(s.Clusters.Update(ctx, "alice", "shop", r.Version, r.Spec))(t)
	}
	afterOlderWrite := func(want string) {
		t.Helper()
		r := must(s.Clusters.Get(ctx, "shop"))(t)
		r.Spec.UpgradePolicy = ""
		must(s.etcd.Do(ctx, PutCluster(r)))(t)
		all := must(s.Clusters.All(ctx))(t)
		err := s.RestorePins(ctx, all)
		if stored := must(s.Clusters.Get(ctx, "shop"))(t); err != nil || all[0].Spec.UpgradePolicy != want || stored.Spec.UpgradePolicy != want {
			t.Fatalf("the policy is %q, and %q in etcd; want %q: %v", all[0].Spec.UpgradePolicy, stored.Spec.UpgradePolicy, want, err)
		}
	}
	c.UpgradePolicy = spec.UpgradePinned
	must(s.Clusters.Create(ctx, "alice", c))(t)
	afterOlderWrite(spec.UpgradePinned)
	setPolicy(spec.UpgradeAutomatic)
	afterOlderWrite("")
	setPolicy(spec.UpgradePinned)
	afterOlderWrite(spec.UpgradePinned)

	must(s.etcd.Delete(ctx, s.Clusters.key("shop")))(t) // as an older control plane deletes it
	must(s.Clusters.Create(ctx, "alice", aCluster("shop")))(t)
	afterOlderWrite("")
}
