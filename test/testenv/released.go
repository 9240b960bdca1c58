package testenv

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

// PreviousCommit is the latest release. Rolling upgrades and rollbacks work from this one.
const PreviousCommit = "880de4eda22ecf7d9b0083df4f21c5e2da0ed334"

// releasesDir keeps the program of the release, relative to the module.
const releasesDir = ".tools/released"

// BuildPrevious builds the program of the latest release from the clone's history, unless it is already below .tools.
// It returns the program's path.
func BuildPrevious() (string, error) {
	root, err := FindRoot()
	if err != nil {
		return "", err
	}
	return buildCommit(root, filepath.Join(root, releasesDir), PreviousCommit)
}

// Previous returns the path of the latest release's program. It changes with every release, so a test must not rely on
// its faults, its format level or a feature that it lacks.
func Previous(t TB) string {
	t.Helper()
	NeedsPrograms(t)
	Extended(t) // a shallow clone lacks the commit
	path, err := BuildPrevious()
	if err != nil {
		t.Fatalf("the released redoubt: %v", err)
	}
	return path
}

// buildCommit builds the redoubt program of a commit in the clone at root, in a folder
// of dir that is named after it, unless it is there. Several packages' tests may want
// it at once: a lock has one of them build.
func buildCommit(root, dir, commit string) (string, error) {
	dir = filepath.Join(dir, commit)
	lock, err := lockDir(dir)
	if err != nil {
		return "", err
	}
	defer lock.Close()
	path := filepath.Join(dir, "redoubt")
	if _, err := os.Stat(path); err == nil {
		return path, nil
	}
	if out, err := exec.Command("git", "-C", root, "cat-file", "-e", commit+"^{commit}").CombinedOutput(); err != nil {
		return "", fmt.Errorf("this clone does not hold commit %s: run `git fetch --unshallow` (%v)\n%s", commit, err, out)
	}
	source, err := os.MkdirTemp("", "redoubt-released-")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(source)
	// The name appears when the program is whole.
	unfinished := path + ".new"
	for _, cmd := range []*exec.Cmd{
		exec.Command("git", "-C", root, "archive", "--output", filepath.Join(source, "source.tar"), commit),
		exec.Command("tar", "-xf", "source.tar"),
		BuildAsReleased("-o", unfinished, "./cmd/redoubt"),
	} {
		cmd.Dir = source
		if out, err := cmd.CombinedOutput(); err != nil {
			return "", fmt.Errorf("%v: %w\n%s", cmd.Args, err, out)
		}
	}
	return path, os.Rename(unfinished, path)
}
