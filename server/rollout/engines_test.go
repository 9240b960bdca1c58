package rollout

import (
	"os"
	"path/filepath"
	"testing"
)

func TestEnginesOfferTheVersionsInUse(t *testing.T) {
	e := Engines{t.TempDir(), "v1.3.0"}
	for _, version := range []string{"v0.9.0", "v1.0.0", "v1.2.0", "v1.3.0"} {
		must(t, os.WriteFile(filepath.Join(e.dir, version), []byte(version), 0o700))
	}
	must(t, e.offer([]string{"", "v1.1.0", "v1.2.0", "v1.4.0"}, []string{"v0.8.0", "v0.9.0"}))
	for version, want := range map[string]string{"v0.8.0": "", "v0.9.0": "v0.9.0", "v1.0.0": "", "v1.1.0": "v1.3.0", "v1.2.0": "v1.2.0", "v1.3.0": "v1.3.0", "v1.4.0": ""} {
		if got, _ := os.ReadFile(filepath.Join(e.dir, version)); string(got) != want {
			t.Errorf("%s runs %q, want %q", version, got, want)
		}
	}
}
