package sim

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/test/faults/resharder"
	"github.com/redoubtdb/redoubt/test/faults/workload"
)

// result is what a round leaves behind.
type result struct {
	plan       plan
	violations []workload.Violation
	err        error // what kept the round from being checked

	failovers     int
	moves, aborts int // attempts at moves that have succeeded, and that have not
	jobs          resharder.Tally
	operations    int   // that were checked
	writes        int64 // acknowledged
	snapshots     int
	queue         *workload.Jobs // nil: the budgets are not tiny
	elapsed       time.Duration  // virtual

	log     bytes.Buffer // of the faults and the nodes
	history bytes.Buffer // of the clients
}

func (r *result) failed() bool { return len(r.violations) > 0 || r.err != nil }

// excerptLines is how much of the log and of the history a report shows.
const excerptLines = 60

// report describes a failed round, with the end of its log and history. It saves the whole of both, and
// porcupine's pictures, in a directory that outlasts the test.
func (r *result) report() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%v\n", r.plan)
	for _, v := range r.violations {
		fmt.Fprintf(&b, "violation: %v\n", v)
	}
	if r.err != nil {
		fmt.Fprintf(&b, "not checked: %v\n", r.err)
	}
	fmt.Fprintf(&b, "\nthe log ends with:\n%s\nthe history ends with:\n%s\n", lastLines(r.log.String()), lastLines(r.history.String()))
	if dir, err := r.save(); err != nil {
		fmt.Fprintf(&b, "the log and the history were not saved: %v\n", err)
	} else {
		fmt.Fprintf(&b, "the whole log and history are in %s\n", dir)
	}
	return b.String()
}

func (r *result) save() (dir string, err error) {
	if dir, err = os.MkdirTemp("", fmt.Sprintf("redoubt-sim-%d-", r.plan.seed)); err != nil {
		return "", err
	}
	err = errors.Join(os.WriteFile(filepath.Join(dir, "nodes.log"), r.log.Bytes(), 0o644), os.WriteFile(filepath.Join(dir, "history.log"), r.history.Bytes(), 0o644))
	for i, v := range r.violations {
		if v.Picture != nil {
			err = errors.Join(err, v.Picture(filepath.Join(dir, fmt.Sprintf("violation-%d.html", i))))
		}
	}
	return dir, err
}

func lastLines(text string) string {
	var b strings.Builder
	lines := strings.Split(strings.TrimSpace(text), "\n")
	for _, line := range lines[max(0, len(lines)-excerptLines):] {
		fmt.Fprintf(&b, "%.240s\n", line)
	}
	return b.String()
}
