package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"
)

// An event is a line of go test -json.
type event struct {
	Action, Package, Test, Output string
	Elapsed                       float64
}

// ends reports whether the event is the result of a test or a package.
func (e event) ends() bool { return e.Action == "pass" || e.Action == "fail" || e.Action == "skip" }

// An outcome is what one run of go test -json reported.
type outcome struct {
	ended  map[string]testResult // the top-level tests
	output string                // of the build, the package, and the tests that failed or never ended
	failed bool                  // a test, a subtest or the package has failed
}

// A testResult says how a top-level test ended.
type testResult struct {
	Action  string   `json:"action"`            // pass, fail or skip
	Seconds float64  `json:"seconds"`           // of the test, or of a parallel subtest that took longer
	Skipped []string `json:"skipped,omitempty"` // subtests
}

func (o outcome) noteEnd(test, action string, seconds float64) {
	top, subtest, isSubtest := strings.Cut(test, "/")
	r := o.ended[top]
	r.Seconds = max(r.Seconds, seconds)
	if !isSubtest {
		r.Action = action
	} else if action == "skip" {
		r.Skipped = append(r.Skipped, subtest)
	}
	o.ended[top] = r
}

// finishedTests leaves out the tests of which only subtests have ended.
func (o outcome) finishedTests() map[string]testResult {
	tests := maps.Clone(o.ended)
	maps.DeleteFunc(tests, func(_ string, r testResult) bool { return r.Action == "" })
	return tests
}

// readEvents reads r to its end. It keeps lines that are not events as output.
func readEvents(r io.Reader) outcome {
	o := outcome{ended: map[string]testResult{}}
	var kept strings.Builder
	running := map[string][]string{}
	for lines := bufio.NewReader(r); ; {
		line, err := lines.ReadBytes('\n')
		var e event
		switch {
		case json.Unmarshal(line, &e) != nil:
			kept.Write(line)
		case e.Test == "":
			kept.WriteString(e.Output)
			o.failed = o.failed || e.Action == "fail"
		case e.Action == "output":
			running[e.Test] = append(running[e.Test], e.Output)
		case e.ends():
			if e.Action == "fail" {
				o.failed = true
				kept.WriteString(processLogsFirst(strings.Join(running[e.Test], "")))
			}
			o.noteEnd(e.Test, e.Action, e.Elapsed)
			delete(running, e.Test)
		}
		if err != nil {
			break
		}
	}
	for _, test := range slices.Sorted(maps.Keys(running)) {
		// After a crash, dozens of tests that only waited for their turn would bury the cause.
		if lines := running[test]; !strings.HasPrefix(lines[len(lines)-1], "=== PAUSE ") {
			kept.WriteString(strings.Join(lines, ""))
		}
	}
	o.output = kept.String()
	return o
}

// A transcript collects a job's output until it is frozen.
type transcript struct {
	mu     sync.Mutex
	text   []byte
	frozen bool
}

func (t *transcript) Write(p []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.frozen {
		t.text = append(t.text, p...)
	}
	return len(p), nil
}

func (t *transcript) freeze() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.frozen = true
}

// processLog matches what package testenv prints for each process of a failed test.
var processLog = regexp.MustCompile(`(?m)^    process\.go:\d+: output of .*\n(?:        .*\n)*`)

// processLogsFirst reorders a failed test's output so that the cause stands next to the FAIL line.
func processLogsFirst(output string) string {
	return strings.Join(processLog.FindAllString(output, -1), "") + processLog.ReplaceAllString(output, "")
}

// checkSelection fails if the job selected tests by name and they did not run. go test passes in that case.
func (o outcome) checkSelection(j job) error {
	if j.tests != "" && len(o.ended) == 0 {
		return fmt.Errorf("no test matches %s: update test/suite/plan.go", j.run)
	}
	for _, name := range j.picked {
		if _, ran := o.ended[name]; !ran {
			return fmt.Errorf("%s did not run", name)
		}
	}
	return nil
}
