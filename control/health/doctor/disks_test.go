package doctor

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/redoubtdb/redoubt/control/health"
	"github.com/redoubtdb/redoubt/control/health/condition"
)

func TestUnusableDirectoryIsNotHealthy(t *testing.T) {
	file := filepath.Join(t.TempDir(), "tmp")
	if err := os.WriteFile(file, nil, 0o700); err != nil {
		t.Fatal(err)
	}
	e := newExamination(Target{}, Options{})
	e.examineDisk(file, "snapshots", 0)
	if f := reportOf(health.Explain(health.Facts{Examination: e.shared})); f[0].Code != condition.DiskSpace || f[0].Level != Warning {
		t.Errorf("got %+v", f)
	}
}
