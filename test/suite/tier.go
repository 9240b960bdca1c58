package main

import (
	"regexp"
	"slices"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// A tier is the part of the tests that one make target runs.
type tier string

const (
	quick tier = testenv.QuickTier // make quick
	core  tier = testenv.CoreTier  // make test
	ci    tier = testenv.CITier    // make ci, after core
	all   tier = "all"             // make test-all

	changed    tier = "changed"              // make test-changed
	stress     tier = "stress"               // make stress
	thresholds tier = testenv.ThresholdsTier // make thresholds
)

// picks reports whether the tier runs only single tests.
func (t tier) picks() bool { return t == changed || t == stress || t == thresholds }

// full reports whether no test is shortened or left to a later tier.
func (t tier) full() bool { return t == all || t == changed || t == stress }

// separates reports whether each long test of a whole cluster is a job of its own.
func (t tier) separates() bool { return t == all || t == changed }

// skips reports whether the test's first statement skips it in this tier.
func (t tier) skips(test test) bool {
	switch test.opening {
	case "NeedsPrograms":
		return t == quick
	case "Extended":
		return t.basic()
	case "Exhaustive":
		return t.basic() || t == ci
	case "Measurement":
		return t != thresholds
	}
	return false
}

// basic reports whether the tier has one build configuration, the environment's. It then reuses
// the work of `go install ./cmd/redoubt`, and needs no C compiler.
func (t tier) basic() bool { return t == quick || t == core }

// supportPackages matches the test suites, the benchmark, the manual and the deployment files.
var supportPackages = regexp.MustCompile(`^(test/.*|internal/broken|docs|deploy/.*|terraform)$`)

// toolPackages matches the command line and the tools that it runs.
var toolPackages = regexp.MustCompile(
	`^(cmd|server|dev|jobs|control/(health(/(doctor|probe))?$|controlstate|etcdregistry|issuerkeys|keywrap|recoverall|restorejob|restorewire|snippet|storeaccess))(/|$)`)

// selects reports whether a run of the whole module includes the job.
func (t tier) selects(j job) bool {
	return !t.basic() || !supportPackages.MatchString(j.pkg) || t == core && j.inCore
}

// configure decides how the tier builds and runs the jobs.
func (t tier) configure(jobs []job) []job {
	jobs = slices.DeleteFunc(slices.Clone(jobs), func(j job) bool { return j.broken && t.basic() })
	for i := range jobs {
		j := &jobs[i]
		j.short = t.basic() || t == ci
		j.race = j.kind == concurrent && (t == all || (t == ci || t == stress) && !j.raceLater)
		j.stressed = t == stress
		if j.race && j.raceAlone {
			j.kind = alone
		}
		if t == thresholds {
			j.kind, j.checkptr = alone, false
		}
	}
	return jobs
}
