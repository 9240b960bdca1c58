package upgradecmd

import (
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/cmd/cli/target"
	"github.com/redoubtdb/redoubt/test/stores"
)

func TestFinalizationThroughEtcdWaitsForARollback(t *testing.T) {
	s := &target.Session{Target: &target.Target{}, Etcd: stores.StartEtcd(t, 1, stores.EtcdOptions{}).Client(t)}
	s.Conn.Cluster = "shop"
	if err := checkRollback(t.Context(), s); err != nil {
		t.Errorf("an unmanaged cluster: %v", err)
	}
	const stored = `{"spec":{"name":"shop","engine_version":"1.2.0"},"status":{"shards":[{"nodes":[{"engine":"1.3.0"}]}]}}`
	if _, err := s.Etcd.Put(t.Context(), "/redoubt-control/clusters/shop", stored); err != nil {
		t.Fatal(err)
	}
	if _, err := finalize(t.Context(), s, 0); err == nil || !strings.Contains(err.Error(), "rollback to 1.2.0 is unfinished") {
		t.Errorf("got %v", err)
	}
}
