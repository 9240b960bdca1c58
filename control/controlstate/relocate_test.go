package controlstate

import (
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/store"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/test/keytest"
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

func TestClustersWithoutAMirrorGetNoNodes(t *testing.T) {
	for _, fromMirror := range []bool{false, true} {
		s := state{Keys: values{}}
		for name, standby := range map[string]bool{"mirrored": false, "plain": false, "standby": true} {
			c := spec.NewCluster(name)
			c.Standby = standby
			status := spec.ClusterStatus{ObservedVersion: 1, RestorableFrom: time.Unix(1, 0)}
			put := store.PutCluster(&wire.Resource[spec.Cluster]{Version: 1, Spec: c, Status: []byte(encode(status))})
			s.Keys[string(put.KeyBytes())] = put.ValueBytes()
			s.Keys[assignedPrefix+"a/"+name] = []byte(encode(fleet.Assignment{Cluster: name, Node: name}))
		}
		must(t, s.relocate(keytest.Open(t, "arn:aws:kms:us-east-1:111122223333:key/mrk-1"), fromMirror, map[string]*s3segments.Store{"mirrored": {}}))
		all, err := clustersIn(s.Keys)
		must(t, err)
		for _, c := range all {
			lost, node := fromMirror && c.Spec.Name != "mirrored", s.Keys[assignedPrefix+"a/"+c.Spec.Name]
			if (node == nil) != lost || (c.status.DataOrigin == spec.DataUnmirrored) != lost || c.status.RestorableFrom.IsZero() != lost {
				t.Errorf("from a mirror: %v: %s has the node %s and the status %s", fromMirror, c.Spec.Name, node, c.Status)
			}
		}
	}
}
