package snapshot

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/data/rdb"
	"github.com/redoubtdb/redoubt/data/replyset"
)

func TestNewClusterHasNoStoredReplies(t *testing.T) {
	ks, reply := keyspace.New(keyspace.Config{}), []byte("+a reply")
	new(replyset.Journal).Write(ks.Replies(), 1, reply, nil)
	var file bytes.Buffer
	if _, err := rdb.Save(&file, ks, rdb.SaveOptions{}); err != nil || !bytes.Contains(file.Bytes(), reply) {
		t.Fatalf("the source lacks the reply: %v", err)
	}
	path := filepath.Join(t.TempDir(), "dump.rdb")
	if err := os.WriteFile(path, file.Bytes(), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, shards := range []int{1, 2} {
		w := newWorld(t)
		if _, err := w.repo.Import(w.ctx, ImportOptions{Name: "seed", Shards: shards, Files: []string{path}}); err != nil {
			t.Fatal(err)
		}
		w.change(rdbKey("seed", 0), func(b []byte) []byte {
			if bytes.Contains(b, reply) {
				t.Errorf("a new cluster of %d shards has the reply", shards)
			}
			return b
		})
	}
}
