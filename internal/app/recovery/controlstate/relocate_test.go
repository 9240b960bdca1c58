package controlstate

import (
	"testing"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/store"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/test/keytest"
	"github.com/redoubtdb/redoubt/s3segments"
)

func TestRelocate(t *testing.T) {
	const east, west = "arn:aws:kms:us-east-1:111122223333:key/mrk-1", "arn:aws:kms:us-west-2:111122223333:key/mrk-1"
	for _, c := range []struct {
		key        string
		fromMirror bool
		generation uint64
		store      string
		mirrored   string
	}{{east, false, 0, "west", "shop"}, {west, true, 0, spec.NoMirror, "other"}, {west, true, 1, "west", "other"}, {west, true, 2, spec.NoMirror, "shop"}} {
		shop := spec.NewCluster("shop")
		shop.KMSKeyARN, shop.MirrorStore, shop.Standby = east, "west", c.generation == 2
		status := spec.ClusterStatus{EncryptionKeys: []string{shop.EncryptionKey()}, Region: &spec.RegionStatus{Generation: c.generation}}
		put := store.PutCluster(&wire.Resource[spec.Cluster]{Version: 1, Spec: shop, Deleting: new(wire.Deletion), Status: []byte(encode(status))})
		s := state{Keys: values{string(put.KeyBytes()): put.ValueBytes()}}
		must(t, s.relocate(keytest.Open(t, c.key), c.fromMirror, map[string]*s3segments.Store{c.mirrored: {}}))
		all, err := clustersIn(s.Keys)
		must(t, err)
		if got := all[0]; got.Spec.KMSKeyARN != c.key || got.status.EncryptionKeys[0] != "awskms:"+c.key || got.Spec.MirrorStore != c.store {
			t.Errorf("%+v: got %+v with %v", c, got.Spec, got.status.EncryptionKeys)
		}
		if kept := all[0].status.DataOrigin == spec.DataFound; kept != c.fromMirror {
			t.Errorf("%+v: its deletion keeps the data: %v", c, kept)
		}
	}
}
