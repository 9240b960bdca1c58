package main

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// newRepository returns a sample module in a git repository, with nothing committed.
func newRepository(t *testing.T, files map[string]string) string {
	t.Helper()
	dir := t.TempDir()
	git(t, dir, "init", "-qb", "main")
	writeFiles(t, dir, map[string]string{"go.mod": "module sample\ngo 1.27\n", ".gitignore": "/bin/\n/ran\n/started\n"})
	writeFiles(t, dir, files)
	return dir
}

// interruptOnceStarted returns a context that is cancelled when a job has created "started".
func interruptOnceStarted(t *testing.T, dir string) context.Context {
	ctx, interrupt := context.WithCancel(t.Context())
	go func() {
		defer interrupt()
		_ = testenv.Await(ctx, "the job has started", func(context.Context) error { // fails only when the test has ended
			_, err := os.Stat(filepath.Join(dir, "started"))
			return err
		})
	}()
	return ctx
}

func TestInterruptedRunContinues(t *testing.T) {
	dir := newRepository(t, map[string]string{
		"fails/a_test.go": prelude + `func TestFails(t *testing.T) { ran(t); t.Error("the reason") }`,
		// These three are one batch.
		"p1/a_test.go": prelude + `func TestPasses(t *testing.T) { ran(t) }`,
		"p2/a_test.go": prelude + `
func TestHangsOnce(t *testing.T) {
	ran(t)
	// Once this is through the pipes, the suite has read the result of p1.
	for range 10_000 { os.Stdout.WriteString("what a hanging test prints to fill the pipes\n") }
	if os.Mkdir("../started", 0o755) == nil { select {} }
}`,
		"p3/a_test.go": prelude + `func TestLast(t *testing.T) { ran(t) }`,
	})
	run := func(ctx context.Context) (ran []string, output string, err error) {
		writeFiles(t, dir, map[string]string{"ran": ""})
		var out strings.Builder
		s := &suite{dir: dir, tier: core, cpus: 1, out: &out, resume: true, plan: []rule{{pkg: "fails", kind: cluster}}}
		s.required = []requirement{{"p1", "TestPasses"}, {"p3", "TestLast"}, {"p3", "TestMissing"}}
		err = s.run(ctx, []string{"./..."})
		return testsThatRan(t, dir), out.String(), err
	}

	ran, output, err := run(interruptOnceStarted(t, dir))
	if want := []string{"TestFails:core", "TestHangsOnce:core", "TestPasses:core"}; !errors.Is(err, context.Canceled) || !slices.Equal(ran, want) {
		t.Fatalf("ran %v, want %v (%v)\n%s", ran, want, err, output)
	}

	for _, want := range [][]string{{"TestHangsOnce:core", "TestLast:core"}, nil} {
		ran, output, err = run(t.Context())
		if !slices.Equal(ran, want) {
			t.Errorf("ran %v, want %v\n%s", ran, want, output)
		}
		const verdict = "fails\nthe required test TestMissing (p3) did not pass"
		if err == nil || err.Error() != verdict || !strings.Contains(output, "the reason") {
			t.Errorf("got %v, want %s, and the reason in the output:\n%s", err, verdict, output)
		}
	}
}

func TestInterruptedClusterJobKeepsItsFinishedTests(t *testing.T) {
	for k, want := range map[kind][]string{
		installation: {"TestHangsOnce:core"},
		servers:      {"TestFirst:core", "TestHangsOnce:core"},
	} {
		dir := newRepository(t, map[string]string{"p/a_test.go": prelude + `
func TestFirst(t *testing.T) { ran(t) }

func TestHangsOnce(t *testing.T) {
	ran(t)
	t.Run("ends", func(*testing.T) {})
	// Once this is through the pipes, the suite has read the results above.
	for range 10_000 { os.Stdout.WriteString("what a hanging test prints to fill the pipes\n") }
	if os.Mkdir("../started", 0o755) == nil { select {} }
}`})
		run := func(ctx context.Context) ([]string, error) {
			writeFiles(t, dir, map[string]string{"ran": ""})
			s := &suite{dir: dir, tier: core, cpus: 1, out: io.Discard, resume: true, plan: []rule{{pkg: "p", kind: k}}}
			s.required = []requirement{{"p", "TestFirst"}, {"p", "TestHangsOnce"}}
			err := s.run(ctx, []string{"./..."})
			return testsThatRan(t, dir), err
		}

		if _, err := run(interruptOnceStarted(t, dir)); !errors.Is(err, context.Canceled) {
			t.Fatalf("kind %d: the first run ended with %v", k, err)
		}
		for _, want := range [][]string{want, nil} {
			if ran, err := run(t.Context()); err != nil || !slices.Equal(ran, want) {
				t.Errorf("kind %d: ran %v, want %v (%v)", k, ran, want, err)
			}
		}
	}
}

func TestOnlyFailuresBeforeAnInterruptionCount(t *testing.T) {
	testenv.NeedsPrograms(t)
	const (
		fail = `printf '{"Action":"fail","Test":"TestA/sub"}\n'; `
		// The suite has read what precedes this, because no pipe holds as much.
		flush = `head -c 2000000 /dev/zero; echo; `
		hang  = `touch started; while :; do sleep 1; done`
	)
	for name, c := range map[string]struct {
		script      string
		interrupted bool
	}{
		"fails":                  {"exit 1", false},
		"fails, then hangs":      {fail + flush + hang, false},
		"fails from the signal":  {"fail() { " + fail + "exit 1; }; trap fail INT; " + hang, true},
		"is killed from outside": {"kill -TERM $$", true},
	} {
		s := &suite{dir: t.TempDir(), out: io.Discard}
		r := s.execute(interruptOnceStarted(t, s.dir), job{script: []string{"sh", "-c", c.script}})[0]
		if r.err == nil || r.interrupted != c.interrupted {
			t.Errorf("a job that %s: interrupted: %v, error: %v", name, r.interrupted, r.err)
		}
	}
}

func TestJournalBelongsToOneTree(t *testing.T) {
	dir := newRepository(t, map[string]string{"tracked": "1"})
	git(t, dir, "add", "tracked")
	path := func(in tier, env ...string) string {
		j, err := openJournal(dir, in, shard{}, env)
		if err != nil {
			t.Fatal(err)
		}
		return j.path
	}

	first := path(all)
	git(t, dir, "add", ".")
	git(t, dir, "commit", "-qm", "the same files")
	writeFiles(t, dir, map[string]string{"bin/ignored": "", "tracked": "1"})
	if path(all, "TERM=dumb") != first {
		t.Error("the same content has another journal")
	}

	paths := []string{first, path(core), path(all, "REDOUBT_TEST_ROUNDS=1")}
	for _, edit := range []func() error{
		func() error { return os.WriteFile(filepath.Join(dir, "tracked"), []byte("2"), 0o644) },
		func() error { return os.Chmod(filepath.Join(dir, "tracked"), 0o755) },
		func() error { return os.WriteFile(filepath.Join(dir, "untracked"), nil, 0o644) },
		func() error { return os.Remove(filepath.Join(dir, "tracked")) },
	} {
		if err := edit(); err != nil {
			t.Fatal(err)
		}
		paths = append(paths, path(all))
	}
	if distinct := slices.Compact(slices.Sorted(slices.Values(paths))); len(distinct) != len(paths) {
		t.Errorf("different runs share a journal: %q", paths)
	}
}

func TestJournalKeepsOnlyVerdictsOnItsTree(t *testing.T) {
	dir := newRepository(t, map[string]string{"file": ""})
	j, err := openJournal(dir, all, shard{}, nil)
	if err != nil {
		t.Fatal(err)
	}
	of := func(pkg string) job { return job{rule: rule{pkg: pkg}} }
	if err := j.add([]result{{job: of("kept")}, {job: of("killed"), interrupted: true}, {job: buildJob("compile", false)}}); err != nil {
		t.Fatal(err)
	}

	// An edit that was undone leaves only this trace.
	if err := os.Chtimes(filepath.Join(dir, "file"), time.Time{}, time.Now().Add(time.Hour)); err != nil {
		t.Fatal(err)
	}
	if err := j.add([]result{{job: of("edited")}}); err == nil {
		t.Error("the edit was not noticed")
	}

	j, err = openJournal(dir, all, shard{}, nil)
	if err != nil || len(j.records) != 1 || j.records[0].Job != "kept" {
		t.Errorf("the journal has %+v (%v)", j, err)
	}
}

// A journal finds a job by its name.
func TestJobsHaveDistinctNames(t *testing.T) {
	var pkgs []pkg
	for _, r := range plan {
		if p := (pkg{path: r.pkg, broken: true}); !slices.Contains(pkgs, p) {
			pkgs = append(pkgs, p)
		}
	}
	for _, in := range []tier{core, all} {
		seen := map[string]bool{}
		for _, j := range slices.Concat(checks, in.configure(jobsFor(plan, pkgs))) {
			if seen[j.name()] {
				t.Errorf("the tier %s has two jobs named %q", in, j.name())
			}
			seen[j.name()] = true
		}
	}
}
