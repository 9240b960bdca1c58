package snapshotter

import (
	"testing"

	"github.com/redoubtdb/redoubt/snapshot"
)

func TestAnotherShardsSnapshotDoesNotCount(t *testing.T) {
	c := Config{Shard: 1, ClusterMode: true}
	other, own := &snapshot.Manifest{Shards: []snapshot.Shard{{Shard: 2}}}, &snapshot.Manifest{Shards: []snapshot.Shard{{Shard: 1}}}
	if seen := newest(c.ownSnapshots([]snapshot.Summary{{Manifest: other}, {Manifest: own}})); seen.manifest != own || seen.damaged {
		t.Errorf("%+v", seen)
	}
}
