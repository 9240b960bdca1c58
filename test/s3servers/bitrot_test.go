//go:build stores

package s3servers

import (
	"context"
	"crypto/rand"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// flipBit changes an object on MinIO's disk. at picks a byte, given the size of the file. Small objects are stored
// at the end of their metadata.
func flipBit(t *testing.T, object string, at func(size int) int) {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(object, "*/part.1"))
	must(t, err)
	file := append(files, filepath.Join(object, "xl.meta"))[0]
	b, err := os.ReadFile(file)
	must(t, err)
	b[at(len(b))] ^= 1
	must(t, os.WriteFile(file, b, 0o600))
}

func nearStart(int) int    { return 100 }
func nearEnd(size int) int { return size - 10 }

func wantOutput(t *testing.T, output string, parts ...string) {
	t.Helper()
	t.Log(output)
	for _, part := range parts {
		if !strings.Contains(output, part) {
			t.Fatalf("the output lacks %q", part)
		}
	}
}

// MinIO verifies its own hashes, so it shows a flipped bit as a 503 or as a cut body.
func TestFlippedBitOnMinIO(t *testing.T) {
	dir := t.TempDir()
	c := newCluster(t, startMinIOIn(t, dir))
	objects := filepath.Join(dir, bucket, "prod", c.Name)
	large := make([]byte, 3<<20) // several of MinIO's blocks
	rand.Read(large)
	node, client := c.startPrimary()
	var keys []string
	write := func(key string) {
		must(t, client.Set(t.Context(), key, large, 0).Err())
		keys = append(keys, key)
		awaitSeal(t, client)
	}
	start := func() {
		node, client = c.startPrimary()
		for _, key := range keys {
			if got, err := client.Get(t.Context(), key).Result(); got != string(large) {
				t.Fatalf("%s differs after a restart: %d bytes, %v", key, len(got), err)
			}
		}
	}
	verify := c.Command("verify", "--only", "storage")

	// A starting node goes back to the only intact snapshot.
	for _, name := range []string{"monday", "tuesday", "wednesday", "thursday"} {
		write(name)
		run(t, c.Command("snapshot", "create", name), 0)
	}
	node.Kill()
	flipBit(t, filepath.Join(objects, "snapshots/tuesday/0000.rdb"), nearStart)
	flipBit(t, filepath.Join(objects, "snapshots/wednesday/0000.rdb"), nearEnd)
	flipBit(t, filepath.Join(objects, "snapshots/thursday/manifest.json"), nearEnd)
	start()

	// Now only the node's memory has the last write.
	write("friday")
	segments, err := filepath.Glob(filepath.Join(objects, "shards/0000/segments/*.seg"))
	must(t, err)
	segment := segments[len(segments)-1]
	flipBit(t, segment, nearStart)
	wantOutput(t, run(t, c.Command("doctor"), 3), "cannot be read completely", "Do not restart nodes")
	wantOutput(t, run(t, verify, 3), "the current data cannot be restored", "tuesday/0000.rdb",
		"wednesday/0000.rdb: the store cuts the download short", "thursday/manifest.json", filepath.Base(segment))
	testenv.Eventually(t, timeout, "the node saves its memory", func(context.Context) error {
		if saved, _ := filepath.Glob(filepath.Join(objects, "snapshots/automatic-*/manifest.json/xl.meta")); len(saved) == 0 {
			return errors.New("no new snapshot")
		}
		return nil
	})
	node.Kill()
	start()
	wantOutput(t, run(t, verify, 3), "the current data does not depend on")
	wantOutput(t, run(t, c.Command("doctor"), 0), "has an unreadable object")

	run(t, c.Command("snapshot", "delete", "tuesday"), 0)
	run(t, c.Command("snapshot", "delete", "--force", "thursday"), 0)
	flipBit(t, filepath.Join(objects, "snapshots/wednesday/0000.rdb"), nearEnd)
	flipBit(t, segment, nearStart)
	run(t, verify, 0)
}
