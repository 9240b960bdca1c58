package main

import (
	"slices"
	"strings"
	"testing"
)

func TestLongTestsRunSideBySideAndOnce(t *testing.T) {
	const long = `
type tiers struct{}
func (tiers) Exhaustive(*testing.T) {}
var testenv tiers

func TestShort(t *testing.T) { ran(t) }
func TestLong(t *testing.T) { testenv.Exhaustive(t); ran(t); meet(t, "a", "b") }
func TestLonger(t *testing.T) { testenv.Exhaustive(t); ran(t); meet(t, "b", "a") }
func TestFails(t *testing.T) { testenv.Exhaustive(t); ran(t); t.Error("the reason") }`
	const meet = `package p

import ("os"; "testing"; "time")

func meet(t *testing.T, own, other string) {
	os.Mkdir(own, 0o755)
	for began := time.Now(); time.Since(began) < 2*time.Minute; time.Sleep(time.Millisecond) {
		if _, err := os.Stat(other); err == nil { return }
	}
	t.Error("the other test has not started")
}`
	s := &suite{tier: all, plan: []rule{{pkg: "p", kind: installation}}}
	s.required = []requirement{{"p", "TestLonger"}, {"p", "TestShort"}}
	for _, name := range []string{"TestLong", "TestLonger"} {
		s.measured = append(s.measured, record{Job: "p (" + name + ")", Seconds: 100, CPUSeconds: 1})
	}

	ran, output, err := runSample(t, s, map[string]string{"p/a_test.go": prelude + long, "p/meet_test.go": meet})
	if want := []string{"TestFails:", "TestLong:", "TestLonger:", "TestShort:"}; !slices.Equal(ran, want) {
		t.Errorf("ran %v, want %v\n%s", ran, want, output)
	}
	if err == nil || err.Error() != "p (TestFails)" || !strings.Contains(output, "the reason") {
		t.Errorf("got %v, want only the failure of TestFails:\n%s", err, output)
	}
}

func TestLongestTestStartsFirstWithItsShare(t *testing.T) {
	tests := map[string][]test{"p": {
		{name: "TestNew", opening: "Exhaustive"}, {name: "TestBusy", opening: "Exhaustive"}, {name: "TestWaits", opening: "Exhaustive"},
	}}
	earlier := []record{{Job: "p (TestBusy)", Seconds: 10, CPUSeconds: 9}, {Job: "p (TestWaits)", Seconds: 100, CPUSeconds: 5}}

	var names []string
	var slots []int
	for _, j := range separated([]job{{rule: rule{pkg: "p", kind: installation}}}, tests, earlier) {
		names = append(names, j.tests)
		slots = append(slots, j.slots())
	}
	if !slices.Equal(names, []string{"TestWaits", "TestBusy", "TestNew"}) || !slices.Equal(slots, []int{1, 4, usualSlots}) {
		t.Errorf("got the jobs %q with the slots %v", names, slots)
	}
}
