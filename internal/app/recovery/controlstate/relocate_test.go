package controlstate

import (
	"testing"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/store"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/test/keytest"
)

func TestRelocate(t *testing.T) {
	const east, west = "arn:aws:kms:us-east-1:111122223333:key/mrk-1", "arn:aws:kms:us-west-2:111122223333:key/mrk-1"
	for _, c := range []struct {
		key        string
		fromMirror bool
		generation uint64
		store      string
	}{{east, false, 0, "west"}, {west, true, 0, spec.NoMirror}, {west, true, 1, "west"}} {
		shop := spec.NewCluster("shop")
		shop.KMSKeyARN, shop.MirrorStore = east, "west"
		status := spec.ClusterStatus{EncryptionKeys: []string{shop.EncryptionKey()}, Region: &spec.RegionStatus{Generation: c.generation}}
		put := store.PutCluster(&wire.Resource[spec.Cluster]{Version: 1, Spec: shop, Deleting: new(wire.Deletion), Status: []byte(encode(status))})
		s := state{Keys: values{string(put.KeyBytes()): put.ValueBytes()}}
		must(t, s.relocate(keytest.Open(t, c.key), c.fromMirror))
		all, err := clustersIn(s.Keys)
		must(t, err)
		if got := all[0]; got.Spec.KMSKeyARN != c.key || got.status.EncryptionKeys[0] != "awskms:"+c.key || got.Spec.MirrorStore != c.store {
			t.Errorf("%+v: got %+v with %v", c, got.Spec, got.status.EncryptionKeys)
		}
		if kept := all[0].status.DataOrigin == spec.DataFound; kept != (c.store == spec.NoMirror) {
			t.Errorf("%+v: its deletion keeps the data: %v", c, kept)
		}
	}
}
