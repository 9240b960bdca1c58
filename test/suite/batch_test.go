package main

import (
	"slices"
	"strings"
	"testing"
)

func TestBatchReportsEachPackage(t *testing.T) {
	s := &suite{tier: core, required: []requirement{{"z/fails", "TestA"}}}
	ran, output, err := runSample(t, s, map[string]string{
		"exits/a_test.go":   prelude + `func TestA(t *testing.T) { t.Log("last words"); os.Exit(3) }`,
		"fails/a_test.go":   prelude + `func TestA(t *testing.T) { t.Error("the reason") }`,
		"syntax/a_test.go":  prelude + `func TestA(t *testing.T) {`,
		"typo/a_test.go":    prelude + `func TestA(t *testing.T) { misspelled() }`,
		"works/a_test.go":   prelude + `func TestA(t *testing.T) { ran(t) }`,
		"z/fails/a_test.go": prelude + `func TestA(t *testing.T) { t.Log("noise") }`,
	})
	if err == nil {
		t.Fatalf("the suite passed:\n%s", output)
	}
	if failed, want := slices.Sorted(strings.SplitSeq(err.Error(), "; ")), []string{"exits", "exits and 5 more", "fails", "syntax", "typo"}; !slices.Equal(failed, want) {
		t.Errorf("failed: %q, want %q", failed, want)
	}
	for _, want := range []string{"last words", "the reason", "expected '}'", "undefined: misspelled"} {
		if strings.Count(output, want) != 1 {
			t.Errorf("%q is not once in the output:\n%s", want, output)
		}
	}
	if strings.Contains(output, "noise") || !slices.Equal(ran, []string{"TestA:core"}) {
		t.Errorf("ran %v, with the output:\n%s", ran, output)
	}
}

func TestPackageWithoutAVerdictFails(t *testing.T) {
	results := splitBatch([]job{{rule: rule{pkg: "a"}}}, "m", []byte(`{"Action":"pass","Package":"m/a","Test":"TestA"}`))
	if results[0].err == nil {
		t.Error("it passed")
	}
}

func TestSplitPackageIsCompiledOnce(t *testing.T) {
	for _, j := range core.configure(jobsFor([]rule{{pkg: "split", tests: "TestA", kind: compute}}, []pkg{{path: "split"}, {path: "whole"}})) {
		if got := slices.Contains(j.command(), "-gcflags=-d=checkptr"); got != (j.pkg == "split") {
			t.Errorf("%s runs %q", j.name(), j.command())
		}
	}
}
