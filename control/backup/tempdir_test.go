package backup_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/control/backup"
)

func TestSnapshotsUseTheTempDir(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	must(t, b.initialize("shop"))
	b.node("shop")
	b.config.TempDir = filepath.Join(t.TempDir(), "later")
	w := backup.New(b.config)
	if _, err := w.Create(t.Context(), "shop", "first", noProgress); err == nil || !strings.Contains(err.Error(), b.config.TempDir) {
		t.Fatalf("without the directory: %v", err)
	}
	must(t, os.Mkdir(b.config.TempDir, 0o700))
	_, err := w.Create(t.Context(), "shop", "second", noProgress)
	must(t, err)
}
