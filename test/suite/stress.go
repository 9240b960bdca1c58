package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
)

// stress runs the jobs in rounds, and reports how often each test failed. Every round starts new processes,
// so that a test that crashes costs the others only one run.
func (s *suite) stress(ctx context.Context, jobs []job) error {
	if slices.ContainsFunc(s.results, func(r result) bool { return r.err != nil }) {
		return errors.Join(context.Cause(ctx), errors.New("the build failed"))
	}

	for round := 1; round <= s.rounds && ctx.Err() == nil; round++ {
		fmt.Fprintf(s.out, "== round %d of %d\n", round, s.rounds)
		s.schedule(ctx, jobs)
	}
	return errors.Join(context.Cause(ctx), reportRuns(s.out, s.results))
}

// burnCPU keeps some threads busy until stop returns. They are the suite's own, so even a suite that is
// killed leaves no load behind.
func burnCPU(threads int) (stop func()) {
	// Go would otherwise run only one goroutine for each CPU.
	processors := runtime.GOMAXPROCS(0)
	runtime.GOMAXPROCS(processors + threads)

	var stopped atomic.Bool
	var wg sync.WaitGroup
	for range threads {
		wg.Go(func() {
			for !stopped.Load() {
				continue
			}
		})
	}
	return func() {
		stopped.Store(true)
		wg.Wait()
		runtime.GOMAXPROCS(processors)
	}
}

// countRuns returns, for each "package test", how many runs ended with each action.
// The action is empty if the test's process exited first.
func countRuns(results []result) map[string]map[string]int {
	runs := map[string]map[string]int{}
	for _, r := range results {
		for _, test := range r.picked {
			name := r.pkg + " " + test
			if runs[name] == nil {
				runs[name] = map[string]int{}
			}
			runs[name][r.ended[test].Action]++
		}
	}
	return runs
}

// reportRuns writes a line for each test, with the worst last, and returns an error that names the jobs that failed.
func reportRuns(w io.Writer, results []result) error {
	runs := countRuns(results)
	names := slices.Sorted(maps.Keys(runs))
	slices.SortStableFunc(names, func(a, b string) int { return cmp.Compare(runs[a]["fail"], runs[b]["fail"]) })
	fmt.Fprint(w, "\npassed failed unfinished skipped\n")
	for _, name := range names {
		n := runs[name]
		fmt.Fprintf(w, "%6d %6d %10d %7d  %s\n", n["pass"], n["fail"], n[""], n["skip"], name)
	}

	// The verdict is the jobs', because one can fail outside of its tests, for example in TestMain.
	failed := map[string]bool{}
	for _, r := range results {
		if r.err != nil {
			failed[r.name()] = true
		}
	}
	if len(failed) > 0 {
		return errors.New(strings.Join(slices.Sorted(maps.Keys(failed)), "; "))
	}
	return nil
}
