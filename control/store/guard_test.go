package store

import (
	"errors"
	"testing"

	"github.com/redoubtdb/redoubt/control/wire"
)

func TestGuardedStatusIsRead(t *testing.T) {
	const available = `{"status":"available"}`
	s, ctx := open(t, Options{}), t.Context()
	r := must(s.Clusters.Create(ctx, "alice", aCluster("shop")))(t)
	for _, c := range []struct {
		stored, want string
		protected    bool
	}{
		{statusGuard + "null}", "", false},
		{statusGuard + available + "}", available, false},
		{protectionGuard + "null}", "", true},
		{statusGuard + protectionGuard + available + "}}", available, true},
	} {
		r.Status = []byte(c.stored)
		must(s.etcd.Do(ctx, PutCluster(r)))(t)
		if got := must(s.Clusters.Get(ctx, "shop"))(t); string(got.Status) != c.want || got.Spec.Protected() != c.protected {
			t.Errorf("%s is read as %s, protected: %t", c.stored, got.Status, got.Spec.Protected())
		}
	}
}

// The stored resource is what a control plane without deletion protection has left of a protected cluster.
func TestGuardedProtectionOutlastsADeletion(t *testing.T) {
	s, ctx, c := open(t, Options{}), t.Context(), aCluster("shop")
	r := must(s.Clusters.Create(ctx, "bob", c))(t)
	r.Status, r.Deleting = []byte(protectionGuard+"null}"), &wire.Deletion{Operation: "older"}
	must(s.etcd.Do(ctx, PutCluster(r)))(t)

	// The first write stores the protection without its guard.
	if err := s.Clusters.SetStatus(ctx, elect(t, s), "shop", []byte(`{"status":"available"}`)); err != nil {
		t.Fatal(err)
	}
	if now := must(s.Clusters.Get(ctx, "shop"))(t); !now.Spec.Protected() || now.Deleting != nil {
		t.Errorf("after a write: %+v", now)
	}
	if _, err := s.Clusters.Delete(ctx, "bob", "shop", DeleteOptions{}); !errors.As(err, new(*ProtectedError)) {
		t.Errorf("a deletion: %v", err)
	}
	must(s.Clusters.Update(ctx, "bob", "shop", 1, c))(t)
	if now := must(s.Clusters.Get(ctx, "shop"))(t); now.Spec.Protected() || now.Deleting != nil {
		t.Errorf("after the protection was cleared: %+v", now)
	}
}
