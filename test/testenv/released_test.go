package testenv

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

func TestReleased(t *testing.T) {
	path := Previous(t)
	out, code, err := Run(t.Context(), Command{Name: "redoubt", Path: path, Args: []string{"help"}})
	if err != nil || code != 0 || !strings.Contains(out, "Run one node") {
		t.Errorf("%s help: exit %d, %v\n%s", path, code, err, out)
	}
	before, err := os.Stat(path)
	if err != nil {
		t.Fatal(err)
	}
	again, err := buildCommit(Root(t), filepath.Dir(filepath.Dir(path)), PreviousCommit)
	if err != nil || again != path {
		t.Fatalf("again: %s, %v", again, err)
	}
	if after, err := os.Stat(path); err != nil || !os.SameFile(before, after) {
		t.Errorf("it was built again (%v)", err)
	}
}

// TestReleasedNeedsHistory: a clone of the newest commit alone is what CI services
// make.
func TestReleasedNeedsHistory(t *testing.T) {
	NeedsPrograms(t)
	origin, clone := t.TempDir(), filepath.Join(t.TempDir(), "clone")
	git := func(args ...string) string {
		t.Helper()
		cmd := exec.Command("git", args...)
		cmd.Dir = origin
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("%v: %v\n%s", cmd.Args, err, out)
		}
		return strings.TrimSpace(string(out))
	}
	commit := []string{"-c", "user.name=test", "-c", "user.email=test@localhost", "commit", "-q", "--allow-empty", "-m"}
	git("init", "-q")
	git(append(commit, "released")...)
	old := git("rev-parse", "HEAD")
	git(append(commit, "today")...)
	git("clone", "-q", "--depth", "1", "file://"+origin, clone)
	if _, err := buildCommit(clone, t.TempDir(), old); err == nil || !strings.Contains(err.Error(), "git fetch --unshallow") {
		t.Errorf("got %v", err)
	}
}
