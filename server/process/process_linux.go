package process

import (
	"fmt"
	"os"
	"syscall"
)

// childAttributes keep Ctrl-C from a child, and end it with a supervisor that is killed.
func childAttributes() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}

// exposeToOOMKiller takes the unit's OOMScoreAdjust from a child and its descendants, so that they are killed before etcd.
func exposeToOOMKiller(pid int) {
	_ = os.WriteFile(fmt.Sprintf("/proc/%d/oom_score_adj", pid), []byte("0"), 0) // fails only where the score is not negative
}
