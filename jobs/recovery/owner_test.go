package recovery

import (
	"errors"
	"testing"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
	"github.com/redoubtdb/redoubt/test/stores"
)

// TestFolderWithoutData: a cluster that another etcd knew and that had sealed nothing. No
// shard begins beside it, unless the folder is taken over. Two names in one etcd stand
// for two etcds.
func TestFolderWithoutData(t *testing.T) {
	cli, s3, ctx := stores.StartEtcd(t, 1, stores.EtcdOptions{}).Client(t), stores.StartVersityGW(t), t.Context()
	store, err := s3segments.OpenStore(ctx, s3segments.Config{
		URL: s3.URL(""), Cluster: "shop", Endpoint: s3.Endpoint, Region: s3.Region, PathStyle: true, AccessKey: s3.AccessKey, SecretKey: s3.SecretKey,
	})
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	repo := snapshot.Open(store, "shop", snapshot.Options{})
	first, second := etcdfence.Open(cli, "first", 0, etcdfence.Options{}), etcdfence.Open(cli, "second", 0, etcdfence.Options{})
	if _, err := owner(repo, first, 0, "node n1").Begin(ctx, repo, false); err != nil {
		t.Fatal(err)
	}
	c := Cluster{clusterlog.Open(cli, store, nil, "second", nil), repo}
	if _, err := c.Import(ctx, snapshot.ImportOptions{}); !errors.Is(err, s3segments.ErrNotOwner) {
		t.Errorf("import: %v", err)
	}
	for _, dry := range []bool{true, false} {
		if _, err := c.Recover(ctx, clusterlog.Selection{}, Options{DryRun: dry}); !errors.Is(err, snapshot.ErrNotFound) {
			t.Errorf("recover: %v", err)
		}
		if err := owner(repo, second, 0, "").Check(ctx); errors.Is(err, s3segments.ErrNotOwner) != dry {
			t.Errorf("after a recovery, dry: %t: %v", dry, err)
		}
	}
}
