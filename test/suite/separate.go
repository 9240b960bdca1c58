package main

import (
	"cmp"
	"maps"
	"math"
	"path/filepath"
	"slices"
)

// The long tests of whole clusters mostly wait. So each gets a process of its own, and several run side by side.

// timesFile has the time and the CPU time of each such test. It is committed, so that a fresh clone can plan with it.
const timesFile = "test/suite/long_tests.json"

// coresPerSlot leaves a quarter of each CPU for the bursts of such tests.
const coresPerSlot = 0.75 / slotsPerCPU

// usualSlots is for a test that timesFile lacks. Most take a third of a core.
const usualSlots = 2

// separated gives each long test of a whole cluster its own job. These jobs come first, and the longest before the
// others, according to the records in earlier.
func separated(jobs []job, tests map[string][]test, earlier []record) []job {
	var single, rest []job
	for _, j := range jobs {
		if j.broken || j.kind != cluster && j.kind != installation {
			rest = append(rest, j)
			continue
		}

		own := j.among(tests[j.pkg])
		var long []string
		for _, t := range own {
			if t.opening == "Exhaustive" {
				long = append(long, t.name)
				single = append(single, j.only(t.name))
			}
		}
		switch {
		case len(long) == 0:
			rest = append(rest, j)
		case len(long) < len(own):
			j.picked = slices.DeleteFunc(slices.Clone(j.picked), func(name string) bool { return slices.Contains(long, name) })
			rest = append(rest, j.without(long))
		}
	}

	measured := map[string]record{}
	for _, r := range earlier {
		measured[r.Job] = r
	}
	for i, j := range single {
		single[i].ownSlots = slotsFor(measured[j.name()])
	}
	slices.SortStableFunc(single, func(a, b job) int { return cmp.Compare(measured[b.name()].Seconds, measured[a.name()].Seconds) })
	return append(single, rest...)
}

// only returns the job that runs one of j's tests, from the package's test program.
func (j job) only(test string) job {
	j.tests = test
	j.run = "^" + test + "$"
	j.skip = ""
	j.picked = nil
	j.program = filepath.Join("bin", "tests", j.pkg+".test")
	return j
}

// withNewTimes returns the records of separated jobs, updated with those that have passed. They are sorted by name,
// and rounded so that the file changes little.
func withNewTimes(earlier []record, results []result) []record {
	times := map[string]record{}
	for _, r := range earlier {
		times[r.Job] = r
	}
	for _, r := range results {
		if r.program != "" && r.err == nil {
			times[r.name()] = record{Job: r.name(), Seconds: math.Ceil(r.wall.Seconds()), CPUSeconds: math.Ceil(r.cpu.Seconds())}
		}
	}
	return slices.SortedFunc(maps.Values(times), func(a, b record) int { return cmp.Compare(a.Job, b.Job) })
}

// slotsFor returns the slots that cover the share of the CPUs which a job took.
func slotsFor(r record) int {
	if r.Seconds == 0 {
		return usualSlots
	}
	return max(1, int(math.Ceil(r.CPUSeconds/r.Seconds/coresPerSlot)))
}

// testProgramJobs returns the steps that build the test programs of separated jobs, each once.
func testProgramJobs(jobs []job) []job {
	var steps []job
	built := map[string]bool{}
	for _, j := range jobs {
		if j.program == "" || built[j.program] {
			continue
		}
		built[j.program] = true
		args := slices.Concat([]string{"test", "-c", "-vet=off", "-o", j.program}, j.buildFlags(), []string{"./" + j.pkg})
		steps = append(steps, buildJob("build "+j.program, j.race, args...))
	}
	return steps
}

// programCommand is the command line of a separated job. Like go test, it runs the program in the package's directory.
func (j job) programCommand() []string {
	program, _ := filepath.Rel(j.pkg, j.program) // both are relative to the module
	return []string{
		"go", "-C", j.pkg, "tool", "test2json", "-t", program,
		"-test.v=test2json", "-test.paniconexit0", "-test.timeout=" + longTimeout, "-test.run=" + j.run,
	}
}
