package vitals

import (
	"io/fs"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/control/health"
)

// workTicks is the CPU time, in hundredths of a second, that counts as progress. A process that only keeps its
// connections alive needs many minutes for it.
const workTicks = 20

// snapshotWatch tells a hung snapshot process from a long one by its use of CPU time. It looks from outside, because
// a hung process reports nothing.
type snapshotWatch struct {
	proc   fs.FS // /proc; on a system without it, no process is found
	worked map[processID]progress
}

// processID includes the start time, because the kernel reuses PIDs.
type processID struct{ pid, started int }

type progress struct {
	ticks int
	at    time.Time
}

// observe returns the snapshot processes among the children of a process.
func (w *snapshotWatch) observe(parent int, now time.Time) (all []health.SnapshotProcess) {
	worked := map[processID]progress{}
	entries, _ := fs.ReadDir(w.proc, ".")
	for _, e := range entries {
		p, ok := readProcessStat(w.proc, e.Name())
		if !ok || p.parent != parent || parent == 0 {
			continue
		}
		line, _ := fs.ReadFile(w.proc, e.Name()+"/cmdline") // empty once it has exited
		args := strings.Split(string(line), "\x00")
		cluster := slices.Index(args, "--cluster") + 1
		if cluster == 0 || cluster == len(args) || args[1] != "snapshot" {
			continue
		}
		last, known := w.worked[p.processID]
		if !known || p.ticks-last.ticks >= workTicks {
			last = progress{p.ticks, now}
		}
		worked[p.processID] = last
		all = append(all, health.SnapshotProcess{PID: p.pid, Cluster: args[cluster], Idle: now.Sub(last.at)})
	}
	w.worked = worked
	return all
}

type processStat struct {
	processID
	parent, ticks int
}

func readProcessStat(proc fs.FS, name string) (p processStat, ok bool) {
	pid, err := strconv.Atoi(name)
	if err != nil {
		return p, false
	}
	// The numbers of the fields in proc_pid_stat(5). The program's name, before state, may contain anything.
	const state, ppid, utime, stime, starttime = 3, 4, 14, 15, 22
	b, err := fs.ReadFile(proc, name+"/stat")
	text := string(b)
	fields := strings.Fields(text[strings.LastIndexByte(text, ')')+1:])
	if err != nil || len(fields) <= starttime-state {
		return p, false
	}
	field := func(n int) int {
		value, _ := strconv.Atoi(fields[n-state]) // the kernel writes numbers
		return value
	}
	return processStat{processID{pid, field(starttime)}, field(ppid), field(utime) + field(stime)}, true
}
