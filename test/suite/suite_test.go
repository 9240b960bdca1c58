package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/internal/mem/arena"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// prelude begins every test file of a sample module. A test calls ran to record that it has
// run, and in which tier.
const prelude = `package p

import ("os"; "testing")

func ran(t *testing.T) {
	f, _ := os.OpenFile("../ran", os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
	defer f.Close()
	f.WriteString(t.Name() + ":" + os.Getenv("REDOUBT_TEST_TIER") + "\n")
}
`

func writeFiles(t *testing.T, dir string, files map[string]string) {
	t.Helper()
	for name, text := range files {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

// runSample runs the suite on a module of these files and returns the tests that ran.
func runSample(t *testing.T, s *suite, files map[string]string) (ran []string, output string, err error) {
	t.Helper()
	testenv.NeedsPrograms(t)
	dir := t.TempDir()
	files["go.mod"], files["ran"] = "module sample\ngo 1.27\n", ""
	writeFiles(t, dir, files)
	var out strings.Builder
	s.dir, s.cpus, s.out = dir, 1, &out
	err = s.run(t.Context(), []string{"./..."})
	return testsThatRan(t, dir), out.String(), err
}

func testsThatRan(t *testing.T, dir string) []string {
	t.Helper()
	record, err := os.ReadFile(filepath.Join(dir, "ran"))
	if err != nil {
		t.Fatal(err)
	}
	return slices.Sorted(strings.FieldsSeq(string(record)))
}

func TestEveryTestRunsExactlyOnce(t *testing.T) {
	plan := []rule{
		{pkg: "split", tests: "TestFailover", kind: cluster},
		{pkg: "split", kind: cluster},
	}
	files := map[string]string{
		"unplanned/a_test.go": prelude + `
func TestPlain(t *testing.T) { ran(t) }`,
		"unplanned/broken_test.go": "//go:build broken\n\npackage p\nimport \"testing\"\nfunc TestBrokenFence(t *testing.T) { ran(t) }",
		"split/a_test.go": prelude + `
func TestFailover(t *testing.T) { ran(t) }
func TestFailoverTwice(t *testing.T) { ran(t) }`,
	}
	t.Setenv("REDOUBT_TEST_TIER", "core") // would make extended tests skip if it reached them
	want := []string{"TestBrokenFence:", "TestFailover:", "TestFailoverTwice:", "TestPlain:"}
	if ran, output, err := runSample(t, &suite{tier: all, plan: plan}, files); err != nil || !slices.Equal(ran, want) {
		t.Errorf("ran %v, want %v (%v)\n%s", ran, want, err, output)
	}
}

func TestFailuresAreReportedAndStopNothing(t *testing.T) {
	plan := []rule{{pkg: "fine", tests: "TestRenamed", kind: compute}}
	files := map[string]string{
		"fails/a_test.go": prelude + `func TestA(t *testing.T) { t.Error("the reason") }; func TestB(t *testing.T) { t.Log("noise") }`,
		"exits/a_test.go": prelude + `func TestA(t *testing.T) { t.Log("last words"); os.Exit(3) }`,
		"typo/a_test.go":  prelude + `func TestA(t *testing.T) { misspelled() }`,
		"fine/a_test.go":  prelude + `func TestFine(t *testing.T) { ran(t) }`,
	}
	for _, name := range []string{"fails", "exits", "typo", "fine"} {
		plan = append(plan, rule{pkg: name, kind: compute})
	}
	ran, output, err := runSample(t, &suite{tier: all, plan: plan}, files)
	if err == nil {
		t.Fatalf("the suite passed:\n%s", output)
	}
	if failed, want := slices.Sorted(strings.SplitSeq(err.Error(), "; ")), []string{"exits", "fails", "fine (TestRenamed)", "typo"}; !slices.Equal(failed, want) {
		t.Errorf("failed: %q, want %q", failed, want)
	}
	for _, want := range []string{"the reason", "last words", "undefined: misspelled", "no test matches ^(TestRenamed)$", "Slowest jobs"} {
		if !strings.Contains(output, want) {
			t.Errorf("%q is not in the output:\n%s", want, output)
		}
	}
	if strings.Contains(output, "noise") || !slices.Contains(ran, "TestFine:") {
		t.Errorf("ran %v, with the output:\n%s", ran, output)
	}
}

func TestCIRepeatsOnlyWhatCoreLeftOut(t *testing.T) {
	plan := []rule{{pkg: "partly", kind: compute}}
	files := map[string]string{
		"racy/a_test.go": prelude + `func TestRacy(t *testing.T) { go func() {}(); ran(t) }`,
		"done/a_test.go": prelude + `func TestDone(t *testing.T) { ran(t) }`,
		"partly/a_test.go": prelude + `
func Test(t *testing.T) { ran(t) }
func TestExtended(t *testing.T) { if os.Getenv("REDOUBT_TEST_TIER") == "core" { t.Skip() }; ran(t) }
func TestParent(t *testing.T) { t.Run("sub", TestExtended) }
func TestNever(t *testing.T) { t.Skip() }`,
	}
	first := &suite{tier: core, plan: plan}
	want := []string{"Test:core", "TestDone:core", "TestRacy:core"}
	if ran, output, err := runSample(t, first, files); err != nil || !slices.Equal(ran, want) {
		t.Fatalf("ran %v, want %v (%v)\n%s", ran, want, err, output)
	}
	earlier, err := readRecords(filepath.Join(first.dir, recordFile(core)))
	if err != nil {
		t.Fatal(err)
	}
	required, err := testsInSection("\n## A\n`TestDone` (done, racy); `TestExtended`, `TestNever` (partly)\n## B\n`TestOther` (done)", "A")
	if err != nil {
		t.Fatal(err)
	}
	ran, output, err := runSample(t, &suite{tier: ci, plan: plan, earlier: earlier, required: required}, files)
	if want := []string{"TestExtended:ci", "TestParent/sub:ci", "TestRacy:ci"}; !slices.Equal(ran, want) {
		t.Errorf("ran %v, want %v\n%s", ran, want, output)
	}
	const missing = "the required test TestDone (racy) did not pass\nthe required test TestNever (partly) did not pass"
	if err == nil || err.Error() != missing {
		t.Errorf("got %v, want %s", err, missing)
	}
}

func TestPlanNamesPackagesThatExist(t *testing.T) {
	for _, r := range plan {
		if files, _ := filepath.Glob(filepath.Join(testenv.Root(t), r.pkg, "*_test.go")); files == nil {
			t.Errorf("%s has no tests", r.pkg)
		}
	}
}

// The linker ignores -X for a variable that does not exist. This package is itself a compute job.
func TestFreedMemoryIsPoisonedWithoutTheRaceDetector(t *testing.T) {
	if slices.Contains(os.Environ(), marker) && !arena.Poisoning() {
		t.Errorf("this test was not linked with %s, or the flag has no effect", arena.PoisonFlag)
	}
}

func TestCauseOfAFailureComesLast(t *testing.T) {
	const (
		cause = "    a_test.go:7: got 1,\n        want 2\n"
		log   = "    process.go:280: output of etcd (etcd.log):\n        started\n        \n"
		end   = "--- FAIL: TestA (1.00s)\n"
	)
	if got := processLogsFirst(cause + log + log + end); got != log+log+cause+end {
		t.Errorf("got:\n%s", got)
	}
}

func TestCrashIsNotBuriedByWaitingTests(t *testing.T) {
	o := readEvents(strings.NewReader(`{"Action":"output","Test":"TestA","Output":"=== PAUSE TestA\n"}
{"Action":"output","Test":"TestB","Output":"=== CONT  TestB\n"}
{"Action":"output","Test":"TestB","Output":"panic: cause\n"}
`))
	if o.output != "=== CONT  TestB\npanic: cause\n" {
		t.Errorf("got:\n%s", o.output)
	}
}
