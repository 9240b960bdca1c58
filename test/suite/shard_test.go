package main

import (
	"maps"
	"slices"
	"strings"
	"testing"
)

// The module's own plan and tests, in every number of shards up to five.
func TestShardsRunEverythingOnce(t *testing.T) {
	s := &suite{dir: "../..", tier: all, out: t.Output()}
	if err := s.setEnvironments(); err != nil {
		t.Fatal(err)
	}
	pkgs, err := s.findPackages([]string{"./..."})
	if err != nil {
		t.Fatal(err)
	}
	for _, pkg := range dividedPackages {
		if len(s.tests[pkg]) == 0 {
			t.Errorf("%s has no tests to divide", pkg)
		}
	}
	jobs := slices.Concat(checks, all.configure(jobsFor(plan, pkgs)))
	count := func(runs map[string]int, jobs []job) {
		for _, j := range jobs {
			if j.script != nil {
				runs[j.name()]++
			}
			for _, test := range j.among(s.tests[j.pkg]) {
				runs[j.name()+" "+test.name]++
			}
		}
	}
	want := map[string]int{}
	count(want, jobs)

	for n := 1; n <= 5; n++ {
		got := map[string]int{}
		for k := 1; k <= n; k++ {
			before := len(got)
			count(got, shard{k, n}.jobs(jobs, s.tests))
			if own := len(got) - before; own < len(want)/n/4 {
				t.Errorf("shard %d/%d has only %d of %d tests", k, n, own, len(want))
			}
		}
		if !maps.Equal(got, want) {
			t.Errorf("%d shards run %d tests, want each of %d once", n, len(got), len(want))
		}
	}
}

func TestShardsShareTheRequiredTests(t *testing.T) {
	dir := newRepository(t, map[string]string{
		"test/sim/a_test.go": prelude + `
func TestA(t *testing.T) {}
func TestD(t *testing.T) {}
func TestSkipped(t *testing.T) { t.Skip() }`,
	})
	var verdicts string
	for k := 1; k <= 2; k++ {
		// The same tree has a journal for each shard.
		s := &suite{dir: dir, tier: core, cpus: 1, out: t.Output(), resume: true, shard: shard{k, 2}}
		s.required = []requirement{{"sim", "TestA"}, {"sim", "TestD"}, {"sim", "TestSkipped"}, {"sim", "TestMissing"}}
		if err := s.run(t.Context(), []string{"./..."}); err != nil {
			verdicts += err.Error() + "\n"
		}
		if ended := s.results[len(s.results)-1].ended; len(ended) == 3 {
			t.Errorf("shard %d ran all tests: %v", k, ended)
		}
	}
	for name, want := range map[string]int{"TestA": 0, "TestD": 0, "TestSkipped": 1, "TestMissing": 2} {
		if got := strings.Count(verdicts, name); got != want {
			t.Errorf("%d shards miss %s, want %d:\n%s", got, name, want, verdicts)
		}
	}
}

func TestMistypedShardIsRefused(t *testing.T) {
	for _, text := range []string{"", "2", "0/3", "4/3", "1/0", "-1/3", "1/3/4", "a/b"} {
		if err := new(shard).Set(text); err == nil {
			t.Errorf("%q was accepted", text)
		}
	}
}
