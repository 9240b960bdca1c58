package regions

import (
	"io/fs"
	"os"
	"path/filepath"
	"testing"
)

func TestPromotionFromTheStandbysMemory(t *testing.T) {
	a, b := startPair(t, "0")
	a.awaitReply("OK", "SET k v")
	b.awaitReply("v", "GET k")
	a.Terminate(patience)
	must(t, filepath.WalkDir(b.Dir, func(path string, _ fs.DirEntry, _ error) error {
		if filepath.Ext(path) != ".seg" {
			return nil
		}
		return os.Remove(path)
	}))
	b.refuses("--from-node", promote...)
	b.run("snapshot", "create", "--from-node", "dev-1", "--requirepass", password)
	b.run(promote...)
	b.awaitReply("OK", "SET promoted 1")
	b.Terminate(patience)
	b.start()
	b.awaitReply("[v 1]", "MGET k promoted")
}
