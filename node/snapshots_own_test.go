package node

import (
	"testing"

	"github.com/redoubtdb/redoubt/snapshot"
)

func TestAnotherShardsSnapshotDoesNotCount(t *testing.T) {
	n := &Node{cfg: Config{Shard: 1}}
	n.cfg.ClusterEnabled = true
	other, own := &snapshot.Manifest{Shards: []snapshot.Shard{{Shard: 2}}}, &snapshot.Manifest{Shards: []snapshot.Shard{{Shard: 1}}}
	if seen := newest(n.ownSnapshots([]snapshot.Summary{{Manifest: other}, {Manifest: own}})); seen.manifest != own || seen.damaged {
		t.Errorf("%+v", seen)
	}
}
