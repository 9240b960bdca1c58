package store

import (
	"testing"

	"github.com/redoubtdb/redoubt/internal/etcd/etcdkeys"
)

// The store derives a resource's key from the name of its kind. Backups find it by the prefixes of package etcdkeys.
func TestResourcesAreWhereTheLayoutSays(t *testing.T) {
	for kind, want := range map[string]string{
		clusterKind().name:  etcdkeys.ControlClusters,
		userKind().name:     etcdkeys.ControlUsers,
		issuerKind().name:   etcdkeys.ControlIssuers,
		aclKind().name:      etcdkeys.ControlACLs,
		groupKind().name:    etcdkeys.ControlParameterGroups,
		snapshotKind().name: etcdkeys.ControlSnapshots,
		operations:          etcdkeys.ControlOperations,
	} {
		if got := root + kind + "/"; got != want {
			t.Errorf("%s are under %s, want %s", kind, got, want)
		}
	}
}
