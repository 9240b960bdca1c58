package main

import (
	"maps"
	"slices"
	"testing"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// marked is a sample module whose marks skip nothing, so that every test of a job that was built leaves a trace.
var marked = map[string]string{
	"long/a_test.go": prelude + marks + `
func TestLong(t *testing.T) { t.Parallel(); testenv.Exhaustive(t); ran(t) }
func TestCost(t *testing.T) { testenv.Measurement(t); ran(t) }`,
	"mixed/a_test.go": prelude + marks + `
var cases = []func(*testing.T){helper}
func helper(t *testing.T) { testenv.Exhaustive(t) }
func TestPartlyLong(t *testing.T) { ran(t); t.Run("sub", cases[0]) }
func TestPartlyMeasured(t *testing.T) { ran(t); _ = testenv.Measuring() }`,
}

const marks = `
type env struct{}
var testenv env
func (env) Exhaustive(*testing.T) {}
func (env) Measurement(*testing.T) {}
func (env) Measuring() bool { return true }
`

func TestTiersRunWhatIsMarkedForThem(t *testing.T) {
	for tier, want := range map[tier][]string{
		ci:         {"TestPartlyLong:ci", "TestPartlyMeasured:ci"},
		changed:    {"TestPartlyLong:"},
		thresholds: {"TestCost:thresholds", "TestPartlyMeasured:thresholds"},
	} {
		s := &suite{tier: tier, change: change{"mixed/mixed.go"}}
		if ran, output, err := runSample(t, s, maps.Clone(marked)); err != nil || !slices.Equal(ran, want) {
			t.Errorf("%s ran %v, want %v (%v)\n%s", tier, ran, want, err, output)
		}
		if tier == ci && !slices.ContainsFunc(recordsOf(s.results), func(r record) bool { return r.Tests["TestLong"].Action == "skip" }) {
			t.Error("the job that was not built has no record")
		}
	}
}

// skipRecorder notes a skip, and continues.
type skipRecorder struct {
	*testing.T
	skipped bool
}

func (r *skipRecorder) Skip(...any) { r.skipped = true }

func TestSkipsArePredictedExactly(t *testing.T) {
	for tier, value := range map[tier]tier{quick: quick, core: core, ci: ci, thresholds: thresholds, all: "", changed: "", stress: ""} {
		t.Setenv(testenv.TierVar, string(value))
		for name, mark := range testenv.Skips {
			r := &skipRecorder{T: t}
			if mark(r); r.skipped != tier.skips(test{opening: name}) {
				t.Errorf("in the tier %s, %s skips: %v, but the suite expects otherwise", tier, name, r.skipped)
			}
		}
	}
}
