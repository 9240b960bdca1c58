package recovery

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/wal/level"
)

// TestImportBeginsAtItsLevel: a shard that begins with function libraries is at the level that
// brought them, so that no older node is started on it.
func TestImportBeginsAtItsLevel(t *testing.T) {
	cli, s3, ctx := stores.StartEtcd(t, 1, stores.EtcdOptions{}).Client(t), stores.StartVersityGW(t), t.Context()
	for name, c := range map[string]struct {
		content string
		want    int
	}{
		"without": {"*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1\r\nv\r\n", level.First},
		"with":    {"*3\r\n$8\r\nFUNCTION\r\n$4\r\nLOAD\r\n$13\r\n#!lua name=a\n\r\n", level.Functions},
	} {
		file := filepath.Join(t.TempDir(), "appendonly.aof")
		if err := os.WriteFile(file, []byte(c.content), 0o600); err != nil {
			t.Fatal(err)
		}
		store, err := s3segments.OpenStore(ctx, s3segments.Config{
			URL: s3.URL(""), Cluster: name, Endpoint: s3.Endpoint, Region: s3.Region, PathStyle: true, AccessKey: s3.AccessKey, SecretKey: s3.SecretKey,
		})
		if err != nil {
			t.Fatal(err)
		}
		defer store.Close()
		fence := etcdfence.Open(cli, name, 0, etcdfence.Options{})
		if _, err := clusterOf(cli, store, name).Import(ctx, snapshot.ImportOptions{Files: []string{file}}); err != nil {
			t.Fatalf("%s libraries: %v", name, err)
		}
		if at, err := fence.Level(ctx); err != nil || at != c.want {
			t.Errorf("%s libraries the shard is at level %d, %v; want %d", name, at, err, c.want)
		}
	}
}
