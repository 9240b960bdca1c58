package main

import (
	"errors"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"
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

func TestPickedLongTestsAreSeparated(t *testing.T) {
	tests := map[string][]test{"p": {{name: "TestLong", opening: "Exhaustive"}, {name: "TestOther", opening: "Exhaustive"}, {name: "TestShort"}}}
	picked := narrow([]job{{rule: rule{pkg: "p", kind: cluster}}}, tests, func(_ string, t test) bool { return t.name != "TestOther" })

	var ran []string
	for _, j := range separated(picked, tests, nil) {
		own := j.among(tests["p"])
		if len(own) != 1 {
			t.Fatalf("%s runs %v", j.name(), own)
		}
		ran = append(ran, own[0].name)
		if err := (outcome{ended: map[string]testResult{own[0].name: {}}}).checkSelection(j); err != nil {
			t.Errorf("%s: %v", j.name(), err)
		}
	}
	if !slices.Equal(ran, []string{"TestLong", "TestShort"}) {
		t.Errorf("ran %q", ran)
	}
}

func TestOnlyPassedLongTestsUpdateTheirTimes(t *testing.T) {
	whole := job{rule: rule{pkg: "p"}}
	earlier := []record{{Job: "p (TestFails)", Seconds: 100}, {Job: "p (TestPasses)", Seconds: 200}}
	got := withNewTimes(earlier, []result{
		{job: whole, wall: time.Second},
		{job: whole.only("TestFails"), wall: time.Second, err: errors.New("failed")},
		{job: whole.only("TestPasses"), wall: 9500 * time.Millisecond, cpu: 2 * time.Second},
	})
	want := []record{{Job: "p (TestFails)", Seconds: 100}, {Job: "p (TestPasses)", Seconds: 10, CPUSeconds: 2}}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
