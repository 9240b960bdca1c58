package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/test/testenv"
)

func TestStressPicksTouchedTests(t *testing.T) {
	dir := t.TempDir()
	git(t, dir, "init", "-qb", "main")
	writeFiles(t, dir, map[string]string{
		"go.mod": "module sample\ngo 1.27\n",
		"p/a_test.go": prelude + `
const limit = 1
func helper() int { return limit }
func TestSame(t *testing.T) {}
func TestCommented(t *testing.T) {}
func TestMoved(t *testing.T) {}
func TestEdited(t *testing.T) {}`,
		"p/b_test.go": "package p\nimport \"testing\"\nfunc TestCaller(t *testing.T) { helper() }",
		"q/a_test.go": prelude + `func TestElsewhere(t *testing.T) {}`,
	})
	git(t, dir, "add", ".")
	git(t, dir, "commit", "-qm", "base")
	writeFiles(t, dir, map[string]string{
		"p/a_test.go": prelude + `
const limit = 2
func helper() int { return limit }
func TestSame(t *testing.T) {}
// A new comment.
func TestCommented(t *testing.T) {}
func TestEdited(t *testing.T) { t.Log() }`,
		"p/new_test.go": "package p\nimport \"testing\"\nfunc TestMoved(t *testing.T) {}\nfunc TestNew(t *testing.T) {}",
	})

	var out strings.Builder
	s := &suite{dir: dir, tier: stress, dryRun: true, out: &out}
	if err := s.readChange("main"); err != nil {
		t.Fatal(err)
	}
	if err := s.run(t.Context(), []string{"./..."}); err != nil {
		t.Fatal(err)
	}
	const want = "p TestEdited (its source)\np TestCaller (uses limit)\np TestNew (its source)\n"
	if out.String() != want {
		t.Errorf("picked:\n%swant:\n%s", &out, want)
	}
}

func TestStressCountsEveryRun(t *testing.T) {
	s := &suite{tier: stress, rounds: 3, only: regexp.MustCompile("Steady|Flaky|Exits"), plan: []rule{{pkg: "p", kind: compute}}}
	_, output, err := runSample(t, s, map[string]string{"p/a_test.go": prelude + `
func first(name string) bool { return os.Mkdir(name, 0o755) == nil }
func TestSteady(t *testing.T) {}
func TestFlaky(t *testing.T) { if first("flaky") { t.Error("the reason") } }
func TestExits(t *testing.T) { if first("exits") { os.Exit(3) } }
func TestOther(t *testing.T) {}`})
	if err == nil || err.Error() != "p" {
		t.Errorf("got %v, want the job that failed in its first round", err)
	}
	const table = `
passed failed unfinished skipped
     2      0          1       0  p TestExits
     3      0          0       0  p TestSteady
     2      1          0       0  p TestFlaky
`
	if !strings.HasSuffix(output, table) || !strings.Contains(output, "the reason") {
		t.Errorf("the output lacks the reason, or does not end with:%s\n%s", table, output)
	}
}

func TestStressLoadsAllButTheJobsThatRunAlone(t *testing.T) {
	s := &suite{tier: stress, rounds: 1, only: regexp.MustCompile("")}
	s.plan = []rule{{pkg: "p", tests: "TestAlone", kind: alone}, {pkg: "p", kind: servers}}
	s.startLoad = func() func() {
		writeFiles(t, s.dir, map[string]string{"load": ""})
		return func() { os.Remove(filepath.Join(s.dir, "load")) }
	}
	ran, output, err := runSample(t, s, map[string]string{"p/a_test.go": prelude + `
func loaded() bool { _, err := os.Stat("../load"); return err == nil }
func TestAlone(t *testing.T) { if !loaded() { ran(t) } }
func TestLoaded(t *testing.T) { if loaded() { ran(t) } }`})
	if want := []string{"TestAlone:", "TestLoaded:"}; err != nil || !slices.Equal(ran, want) {
		t.Errorf("ran %v, want %v (%v)\n%s", ran, want, err, output)
	}
}

func TestStressedJobsCompeteWithTheLoad(t *testing.T) {
	for _, j := range stress.configure([]job{{rule: rule{kind: compute}}, {rule: rule{kind: cluster}}}) {
		if j.ownSession() || slices.Contains(j.command(), "nice") {
			t.Errorf("%q has its own session (%v), or a low priority", j.command(), j.ownSession())
		}
	}
}

func TestLoadTakesCPUTime(t *testing.T) {
	used := func() time.Duration {
		var usage syscall.Rusage
		if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
			t.Fatal(err)
		}
		return time.Duration(usage.Utime.Nano())
	}
	before := used()
	stop := burnCPU(2)
	defer stop()
	testenv.Eventually(t, testenv.Patience, "the load has taken CPU time", func(context.Context) error {
		if d := used() - before; d < 200*time.Millisecond {
			return fmt.Errorf("only %v", d)
		}
		return nil
	})
}
