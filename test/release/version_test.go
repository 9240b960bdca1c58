package release

import (
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// TestVersionFromTag: each build is newer than the last, for dpkg and for the control plane.
func TestVersionFromTag(t *testing.T) {
	testenv.NeedsPrograms(t)
	in := []string{"env", "--chdir", t.TempDir(), "VERSION=", "GIT_CONFIG_GLOBAL=/dev/null"}
	const commit = "git -c user.name=t -c user.email=t@example.com commit -q --allow-empty -m m"
	last := "0.0.0"
	for _, step := range [][2]string{
		{"git init -q && " + commit, "0.0.1-dev.1.g"},
		{"git tag v1.4.0-rc.1", "1.4.0-rc.1\n"},
		{commit, "1.4.0-rc.1.dev.1.g"},
		{"git tag v1.4.0 && git tag v1.4.0-rc.2", "1.4.0\n"},
		{"touch new", ".dirty\n"},
		{"git add new && " + commit, "1.4.1-dev.1.g"},
		{"git tag v1.10.0", "1.10.0\n"},
	} {
		run(t, append(in, "sh", "-c", step[0])...)
		version := run(t, append(in, script(t, "version"))...)
		contains(t, version, step[1])
		version = strings.TrimSpace(version)
		check(t, spec.CheckEngineVersion("v"+version))
		if spec.CompareEngines(last, version) >= 0 {
			t.Errorf("%s is not newer than %s", version, last)
		}
		run(t, "dpkg", "--compare-versions", strings.Replace(last, "-", "~", 1), "lt", strings.Replace(version, "-", "~", 1))
		last = version
	}
	for _, bad := range []string{"1.4", "latest", "1.04.0", "1.4.0/x", "1.4.0-rc.01"} {
		if out, err := try(t.Context(), "env", "VERSION="+bad, script(t, "version")); err == nil || !strings.Contains(out, "such as") {
			t.Errorf("VERSION=%s: %v, %s", bad, err, out)
		}
	}
}
