package main

import (
	"cmp"
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/internal/mem/arena"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// A kind says how a job is built and what may run alongside it.
type kind int

const (
	// concurrent tests run with the race detector, except in the basic tiers.
	concurrent kind = iota
	// compute tests are single-threaded or CPU-bound and depend on no lease. They run at a lower
	// priority, in the CPU time that the others leave.
	compute
	// servers tests wait for servers, and run without the race detector.
	servers
	// cluster tests start whole clusters. Fewer of them run at once.
	cluster
	// installation tests start several machines, each with etcd, a control plane and nodes. They need two CPUs,
	// because every node has its own session, and so can take as much CPU time as all the rest of a job.
	installation
	// alone tests use every CPU or must not wait for one. Nothing else runs alongside them.
	alone
)

// checksMemory reports whether jobs of the kind get the checks of memory that a build for the race detector has.
func (k kind) checksMemory() bool { return k == compute || k == servers }

// A rule places some tests of one package. The first rule that matches a test applies, and a
// test that matches none is concurrent.
type rule struct {
	pkg   string // relative to the module
	tests string // a regular expression for the names of top-level tests; empty matches all
	kind  kind

	inCore    bool // `make test` runs these tests, although they belong to a support package
	raceLater bool // `make ci` runs these concurrent tests without the race detector
	raceAlone bool // with the race detector, these tests need every CPU
}

// A job is one run of go test on one package or a batch, a build step or a static check.
type job struct {
	rule
	script      []string // the command of a build step or a static check
	builds      bool     // it is a build step
	title       string   // replaces a long command in reports
	race, short bool     // go test's flags of these names
	run, skip   string   // go test's flags of these names
	picked      []string // the tests that run names, in a tier that picks them
	broken      bool     // built with the deliberately broken variants
	checkptr    bool     // the plan has a rule for the package that checks memory
	stressed    bool     // competes with the suite's CPU load on equal terms
	members     []job    // of a batch
	program     string   // the test program of a separated job, relative to the module
	ownSlots    int      // of a separated job

	before map[string]testResult // the tests that ended before an interruption, which skip names
}

// A pkg is a package that has tests.
type pkg struct {
	path       string // relative to the module
	broken     bool   // has TestBroken tests that need the build tag "broken"
	concurrent bool   // its code or its tests start goroutines, or use package sync
}

// defaultRule leaves the race detector to `make test-all`, except in the concurrent packages of the servers.
func (p pkg) defaultRule() rule {
	return rule{pkg: p.path, raceLater: !p.concurrent || supportPackages.MatchString(p.path) || toolPackages.MatchString(p.path)}
}

// jobsFor divides the tests of the packages into jobs, each test into exactly one. Jobs come in
// the order of the plan, followed by those that it does not name.
func jobsFor(plan []rule, pkgs []pkg) []job {
	var jobs []job
	for _, p := range pkgs {
		var taken []string
		// All jobs of a package have the same compiler flags, so that it is compiled once.
		checkptr := slices.ContainsFunc(plan, func(r rule) bool { return r.pkg == p.path && r.kind.checksMemory() })
		for _, r := range append(slices.Clone(plan), p.defaultRule()) {
			if r.pkg != p.path {
				continue
			}
			j := job{rule: r, skip: strings.Join(taken, "|"), checkptr: checkptr}
			if r.tests != "" {
				j.run = "^(" + r.tests + ")$"
				jobs, taken = append(jobs, j), append(taken, j.run)
				continue
			}
			jobs = append(jobs, j)
			if p.broken {
				if r.kind == concurrent {
					r.kind = servers
				}
				jobs = append(jobs, job{rule: r, run: "^TestBroken", broken: true})
			}
			break
		}
	}
	position := func(j job) int {
		if i := slices.Index(plan, j.rule); i >= 0 {
			return i
		}
		return len(plan)
	}
	slices.SortStableFunc(jobs, func(a, b job) int { return cmp.Compare(position(a), position(b)) })
	return jobs
}

// slotsPerCPU is the capacity of a queue for each CPU.
const slotsPerCPU = 3

// slots returns how much of its queue the job occupies.
func (j job) slots() int {
	if j.ownSlots > 0 {
		return j.ownSlots
	}
	switch j.kind {
	case installation:
		return 2 * slotsPerCPU
	case compute, cluster:
		return slotsPerCPU
	}
	return slotsPerCPU - 1
}

// ownSession reports whether the job leaves the suite's session. With autogroups, Linux divides CPU time evenly among
// sessions. A job then cannot be starved by one with many busy processes, and neither can its low-priority children.
func (j job) ownSession() bool { return j.kind != compute && !j.stressed }

// name identifies the job's tests and their build.
func (j job) name() string {
	if j.script != nil || j.members != nil {
		return cmp.Or(j.title, strings.Join(j.script, " "))
	}
	var notes []string
	if first, _, more := strings.Cut(j.tests, "|"); more {
		notes = append(notes, first+" and others")
	} else if first != "" {
		notes = append(notes, first)
	}
	if j.race {
		notes = append(notes, "race")
	}
	if j.broken {
		notes = append(notes, "broken variants")
	}
	if notes == nil {
		return j.pkg
	}
	return j.pkg + " (" + strings.Join(notes, ", ") + ")"
}

// longTimeout limits a job in which no test is shortened.
const longTimeout = "3h"

// command returns the job's command line.
func (j job) command() []string {
	if j.program != "" {
		return j.programCommand()
	}
	var args []string
	if j.kind == compute && !j.stressed {
		args = []string{"nice", "-n", "7"}
	}
	if j.script != nil {
		return append(args, j.script...)
	}
	// The compiler and the linker, but not the tests, trade memory for less garbage collection.
	args = append(args, "env", testenv.CompilerGC, "go", "test", "-exec=env -u GOGC", "-json", "-vet=off")
	// Results depend on programs that go test does not track.
	args = append(args, "-count=1")
	// A job of low priority can wait for the CPU during most of a run.
	if j.short {
		args = append(args, "-timeout=60m", "-short")
	} else {
		args = append(args, "-timeout="+longTimeout)
	}
	args = append(args, j.buildFlags()...)
	if j.run != "" {
		args = append(args, "-run="+j.run)
	}
	if j.skip != "" {
		args = append(args, "-skip="+j.skip)
	}
	if j.members == nil {
		return append(args, "./"+j.pkg)
	}
	args = append(args, "-p=1")
	for _, member := range j.members {
		args = append(args, "./"+member.pkg)
	}
	return args
}

// buildFlags returns the flags that build the job's tests.
func (j job) buildFlags() []string {
	var args []string
	if j.race {
		args = append(args, "-race")
	}
	if j.kind.checksMemory() || j.checkptr && !j.race {
		args = append(args, "-gcflags=-d=checkptr")
	}
	if j.kind.checksMemory() {
		args = append(args, "-ldflags="+arena.PoisonFlag)
	}
	if j.broken {
		args = append(args, "-tags=broken")
	}
	return args
}
