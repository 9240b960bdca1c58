package testenv

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

// releasedCommit is what was released first. What it stored must open, and its nodes
// must get along with today's in a rolling upgrade.
const releasedCommit = "76ae56a89769341c0e294e1b5b816d9a66a06711"

const (
	beforeResumptionCommit   = "fe63f3abaacdf6a5596ea9445c920425b88fed93"
	beforeFinalizationCommit = "ae83fa82d48baffec9780383563e8d0b40b1331c"
	beforeRollingKeysCommit  = "f1b846c6602f9e31e0b6efab11aa9144754c5f6d"
	previousCommit           = "a8fce822f817bc16697ffb4f51d7931da86d9c49"
)

// releasesDir keeps the programs of earlier releases, relative to the module.
const releasesDir = ".tools/released"

// BuildReleases builds the programs of the earlier releases that tests start in this tier.
func BuildReleases() error {
	root, err := FindRoot()
	if err != nil {
		return err
	}
	commits := []string{releasedCommit, previousCommit}
	if os.Getenv(TierVar) != CITier {
		commits = append(commits, beforeResumptionCommit, beforeFinalizationCommit, beforeRollingKeysCommit)
	}
	for _, commit := range commits {
		if _, err := buildCommit(root, filepath.Join(root, releasesDir), commit); err != nil {
			return err
		}
	}
	return nil
}

// Released returns the path of the redoubt program as it was released, built from the
// clone's history. Building takes a minute once; the program is kept below .tools.
func Released(t TB) string {
	t.Helper()
	return programOf(t, releasedCommit)
}

// BeforeResumption is Released for a release that has relays, but does not resume connections.
// It makes the test Exhaustive.
func BeforeResumption(t TB) string {
	t.Helper()
	Exhaustive(t)
	return programOf(t, beforeResumptionCommit)
}

// BeforeFinalization is Released for the release at level 11, from which an upgrade has to be finalized.
// It makes the test Exhaustive.
func BeforeFinalization(t TB) string {
	t.Helper()
	Exhaustive(t)
	return programOf(t, beforeFinalizationCommit)
}

// BeforeRollingKeys is Released for the last release that overwrote one key in the bucket without end.
// It makes the test Exhaustive.
func BeforeRollingKeys(t TB) string {
	t.Helper()
	Exhaustive(t)
	return programOf(t, beforeRollingKeysCommit)
}

// Previous is Released for the latest release. It changes with every release, so a test must not rely on its faults,
// its format level or a feature that it lacks.
func Previous(t TB) string {
	t.Helper()
	return programOf(t, previousCommit)
}

func programOf(t TB, commit string) string {
	t.Helper()
	NeedsPrograms(t)
	Extended(t) // a shallow clone lacks the commit
	root := Root(t)
	path, err := buildCommit(root, filepath.Join(root, releasesDir), commit)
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
