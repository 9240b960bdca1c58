package testenv

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
)

// Redoubt returns the path of the redoubt binary, built from the tree as it is.
// A test under the race detector gets a binary with the race detector. Start it
// with Forbid: RedoubtForbid.
func Redoubt(t TB) string {
	t.Helper()
	return RedoubtWithTags(t)
}

// RedoubtWithTags is Redoubt built with these build tags, alongside the other one.
// A tag has most packages compiled again, and makes the test Exhaustive.
func RedoubtWithTags(t TB, tags ...string) string {
	t.Helper()
	if len(tags) > 0 {
		Exhaustive(t)
	}
	return Build{Program: "redoubt", Race: raceEnabled, Tags: tags}.Binary(t)
}

// RedoubtOfVersion is Redoubt's binary with a version in its build information, as a
// release has it, written below dir under the version's name. The version takes the
// place of "(devel)", and must be as long.
func RedoubtOfVersion(t TB, dir, version string) string {
	t.Helper()
	return WithVersion(t, Redoubt(t), dir, version)
}

// WithVersion is RedoubtOfVersion for another build of the program.
func WithVersion(t TB, build, dir, version string) string {
	t.Helper()
	const unversioned = "mod\tgithub.com/redoubtdb/redoubt\t(devel)\t"
	program, err := os.ReadFile(build)
	if err != nil {
		t.Fatalf("redoubt %s: %v", version, err)
	}
	released := strings.Replace(unversioned, "(devel)", version, 1)
	if !bytes.Contains(program, []byte(unversioned)) || len(released) != len(unversioned) {
		t.Fatalf("redoubt %s: the build has no %q to replace, or the version is not as long", version, unversioned)
	}
	path := filepath.Join(dir, version)
	if err := os.WriteFile(path, bytes.ReplaceAll(program, []byte(unversioned), []byte(released)), 0o755); err != nil {
		t.Fatalf("redoubt %s: %v", version, err)
	}
	return path
}

// RedoubtForbid is what no redoubt process may print.
var RedoubtForbid = []string{"DATA RACE", "panic:", "fatal error:"}
