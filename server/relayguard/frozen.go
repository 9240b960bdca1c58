package relayguard

import (
	"fmt"
	"io/fs"
	"strconv"
	"strings"
	"time"
)

const (
	// frozenChecks is how many checks in a row must find a relay frozen. Unlike a time, they do not add up while the
	// whole machine stalls.
	frozenChecks = 8
	maxRestarts  = 2 // within restartMemory

	restartMemory = time.Hour
)

// activity is what the kernel knows about a process. The zero value means that it is unknown.
type activity struct {
	pid      int
	switches uint64 // how often its threads have left a CPU
	busy     bool   // a thread runs, or waits for a CPU, the disk or memory
}

func readActivity(proc fs.FS, pid int) activity {
	threads, _ := fs.Glob(proc, fmt.Sprint(pid, "/task/*/status")) // the pattern is valid
	a := activity{pid: pid}
	for _, path := range threads {
		status, err := fs.ReadFile(proc, path)
		if err != nil {
			return activity{}
		}
		for line := range strings.Lines(string(status)) {
			switch f := strings.Fields(line); {
			case len(f) < 2:
			case f[0] == "State:":
				a.busy = a.busy || f[1] == "R" || f[1] == "D"
			case strings.HasSuffix(f[0], "_ctxt_switches:"):
				n, _ := strconv.ParseUint(f[1], 10, 64) // the kernel writes numbers
				a.switches += n
			}
		}
	}
	return a
}

// stillness counts the checks since a relay that owes an answer last ran, or was ready to. CPU time would be too coarse:
// a relay without a free file descriptor answers no check either, and uses almost none.
type stillness struct {
	last   activity
	checks int
}

// followedBy takes the activity after an unanswered request.
func (s stillness) followedBy(a activity) stillness {
	if a != s.last || a.busy || a.switches == 0 {
		return stillness{last: a}
	}
	return stillness{a, s.checks + 1}
}

// restartDue decides on a restart, given the times of the earlier ones in order.
func (s stillness) restartDue(earlier []time.Time, now time.Time) bool {
	return s.checks >= frozenChecks && (len(earlier) < maxRestarts || now.Sub(earlier[len(earlier)-maxRestarts]) >= restartMemory)
}
