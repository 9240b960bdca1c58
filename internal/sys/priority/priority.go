// Package priority makes a background process yield to the nodes on its machine.
package priority

import (
	"os"
	"path/filepath"
	"strconv"
	"syscall"
)

// Lowest is the nice value of the lowest CPU priority.
const Lowest = 19

// Lower makes this process the OOM killer's first choice, and sets its nice value unless that is 0.
// It skips what the system does not permit.
func Lower(nice int) {
	preferForOOMKill("self")
	if nice == 0 {
		return
	}
	for range 2 { // each thread has its own priority, which the threads that it starts inherit
		threads, _ := filepath.Glob("/proc/self/task/*")
		for _, t := range threads {
			if id, err := strconv.Atoi(filepath.Base(t)); err == nil {
				_ = syscall.Setpriority(syscall.PRIO_PROCESS, id, nice)
			}
		}
	}
	_ = syscall.Setpriority(syscall.PRIO_PROCESS, 0, nice)
}

// PreferForOOMKill makes a child process the OOM killer's first choice, where the system permits it.
func PreferForOOMKill(child *os.Process) { preferForOOMKill(strconv.Itoa(child.Pid)) }

func preferForOOMKill(process string) {
	_ = os.WriteFile(filepath.Join("/proc", process, "oom_score_adj"), []byte("1000"), 0)
}
