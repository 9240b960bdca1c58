package doctor

import (
	"os"
	"path/filepath"
	"testing"
)

func TestUnusableDirectoryIsNotHealthy(t *testing.T) {
	file := filepath.Join(t.TempDir(), "tmp")
	if err := os.WriteFile(file, nil, 0o700); err != nil {
		t.Fatal(err)
	}
	var e examination
	e.examineDisk(file, "snapshots", 0)
	if f := e.report; len(f) != 1 || f[0].Level != Warning {
		t.Errorf("got %+v", f)
	}
}
