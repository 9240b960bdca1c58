package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
)

// slowestShown is the length of the list at the end of a run.
const slowestShown = 12

// print writes the result's line, after the output of what failed.
func (r result) print(w io.Writer) {
	if r.err != nil {
		fmt.Fprintf(w, "%sFAIL %5.0fs  %s: %v\n", r.output, r.wall.Seconds(), r.name(), r.err)
		return
	}
	if !r.inBatch {
		fmt.Fprintf(w, "ok   %5.0fs  %s, %.0fs of CPU\n", r.wall.Seconds(), r.name(), r.cpu.Seconds())
	}
}

// slowestTest names the top-level test that took longest.
func (r result) slowestTest() string {
	tests := slices.Sorted(maps.Keys(r.ended))
	if len(tests) == 0 {
		return ""
	}
	test := slices.MaxFunc(tests, func(a, b string) int { return cmp.Compare(r.ended[a].Seconds, r.ended[b].Seconds) })
	return fmt.Sprintf(", slowest test %s %.0fs", test, r.ended[test].Seconds)
}

func slowestFirst(results []result) []result {
	return slices.SortedStableFunc(slices.Values(results), func(a, b result) int { return cmp.Compare(b.wall, a.wall) })
}

// report writes the slowest jobs, and returns an error that names those that failed.
func report(w io.Writer, results []result) error {
	fmt.Fprint(w, "\nSlowest jobs:\n   wall    CPU\n")
	var failed []string
	tests := map[string]int{}
	for i, r := range slowestFirst(results) {
		if i < slowestShown {
			fmt.Fprintf(w, "%6.0fs %5.0fs  %s%s\n", r.wall.Seconds(), r.cpu.Seconds(), r.name(), r.slowestTest())
		}
		for _, test := range r.ended {
			tests[test.Action]++
		}
		if r.err != nil {
			failed = append(failed, r.name())
		}
	}
	fmt.Fprintf(w, "\ntests: %d passed, %d failed, %d skipped\n", tests["pass"], tests["fail"], tests["skip"])
	if failed != nil {
		return errors.New(strings.Join(failed, "; "))
	}
	return nil
}
