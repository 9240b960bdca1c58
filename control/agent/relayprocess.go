package agent

import (
	"errors"
	"fmt"
	"path/filepath"
	"syscall"
)

// RelayProcess gives another program access to the relay of a running agent. It finds the process only on Linux.
type RelayProcess struct{ dir folder }

// RelayIn returns the relay of the agent whose directory is dir.
func RelayIn(dir string) RelayProcess {
	return RelayProcess{folder(filepath.Join(dir, "nodes", relayName))}
}

// Socket returns the path of the relay's metrics socket.
func (r RelayProcess) Socket() string { return r.dir.metrics() }

// PID returns 0 unless the relay is known to run.
func (r RelayProcess) PID() int { return r.running().PID }

func (r RelayProcess) running() (p pidFile) {
	if readJSON(r.dir.pid(), &p) != nil || p.Birth.Ticks == 0 || birthOf(p.PID) != p.Birth {
		return pidFile{}
	}
	return p
}

// Kill ends the relay if it still has that PID. The agent then starts a new one, as after a crash.
func (r RelayProcess) Kill(pid int) error {
	p := r.running()
	if p.PID != pid {
		return fmt.Errorf("agent: process %d is not the relay", pid)
	}
	h := openProcess(pid, &p.Birth)
	if h == nil {
		return fmt.Errorf("agent: process %d has exited, or the kernel has no pidfds", pid)
	}
	return errors.Join(h.signal(syscall.SIGKILL), h.close())
}
