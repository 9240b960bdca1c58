package servers

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// filesWith searches the whole bucket and all disks.
func (s *site) filesWith(markers ...[]byte) (found []string) {
	s.t.Helper()
	roots := []string{s.s3.ObjectPath("")}
	for _, m := range s.machines {
		roots = append(roots, filepath.Dir(string(m.Dir)), m.LogPath())
	}
	for _, root := range roots {
		must(s.t, filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
			var content []byte
			if err == nil && d.Type().IsRegular() {
				content, err = os.ReadFile(path)
			}
			if slices.ContainsFunc(markers, func(m []byte) bool { return bytes.Contains(content, m) }) {
				found = append(found, path)
			}
			if errors.Is(err, fs.ErrNotExist) && path != root { // the servers are running
				return nil
			}
			return err
		}))
	}
	return found
}

// checkEncryption stores markers in cluster shop, and looks for them once they are in the log, a snapshot and a restored cluster.
func (s *site) checkEncryption(app *redis.Client) {
	t, a := s.t, s.machines[0]
	key, value := rand.Text(), make([]byte, 4<<10)
	rand.Read(value) // compression leaves it as it is
	marker := value[2000:2032]
	testenv.Eventually(t, patience, "the marker is stored", func(ctx context.Context) error { return app.Set(ctx, key, value, 0).Err() })
	a.createSnapshot("first")
	restore := strings.Fields("cluster create --snapshot-name first --acl-name shop --node-memory 64MiB --num-replicas-per-shard 0 --wait")
	a.Run(0, append(restore, "copy")...)

	const folder = "prod/shop/snapshots/first/"
	contains(t, stores.AWS(t, s.s3.S3Access, "s3", "cp", s.s3.URL(folder+"manifest.json"), "-"), `"shop"`, `"keys"`)
	contains(t, stores.AWS(t, s.s3.S3Access, "s3api", "head-object", "--bucket", s.s3.Bucket, "--key", folder+"0000.rdb"), `"shop"`)
	pipe := a.Command("snapshot", "decrypt", "-", "--out", "-")
	download := testenv.Tool(t, "aws") + " --endpoint-url " + s.s3.Endpoint + " s3 cp " + s.s3.URL(folder+"0000.rdb") + ` - | "$@" > dump.rdb`
	pipe.Path, pipe.Args, pipe.Dir = "/bin/sh", append([]string{"-c", download, "sh", pipe.Path}, pipe.Args...), s.dir
	pipe.Env = append(pipe.Env, "AWS_EC2_METADATA_DISABLED=true", "AWS_CONFIG_FILE="+os.DevNull)
	cluster.Expect(t, 0, pipe)
	if dump, err := os.ReadFile(filepath.Join(s.dir, "dump.rdb")); !bytes.HasPrefix(dump, []byte("REDIS")) || !bytes.Contains(dump, value) {
		t.Errorf("the decrypted download has %d bytes, and not the value: %v", len(dump), err)
	}

	a.AwaitOutput("status --cluster shop --json", `"head_entries": ?0`)
	if found := s.filesWith([]byte(key), marker, []byte(app.Options().Password)); len(found) > 0 {
		t.Errorf("plain text in %v", found)
	}
	a.Run(0, append(restore, "plain", "--encrypt-snapshots=false")...)
	if found := s.filesWith(marker); len(found) == 0 {
		t.Error("the search misses the snapshot of a cluster that does not encrypt them")
	}
}
