package snapshot

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/redoubtdb/redoubt/wal/level"
)

// Older versions cannot read a document, so they must refuse the snapshot by its level.
func TestDocumentsSetTheLevel(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "appendonly.aof")
	if err := os.WriteFile(path, []byte("*4\r\n$8\r\nJSON.SET\r\n$1\r\nk\r\n$1\r\n$\r\n$2\r\n{}\r\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	in, err := newWorld(t).importFiles(path)
	if err != nil {
		t.Fatal(err)
	}
	if in.Level() != level.JSON {
		t.Errorf("level %d", in.Level())
	}
}
