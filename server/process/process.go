// Package process runs the children of a server: its etcd member, its control plane and its agent.
//
// A [Child] starts only when its owner calls Ensure, so each restart is a decision of the supervisor. It writes a pid
// file, by which other parts find it. On Linux it dies with the supervisor.
package process

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/redoubtdb/redoubt/server/home"
)

// The names of the children that other parts look for.
const (
	Etcd    = "etcd"
	Control = "control"
)

const (
	// restartPause is the least time between two starts of a child that exits by itself.
	restartPause = 2 * time.Second
	// StopTimeout is how long a process may take to exit before it is killed.
	StopTimeout = 15 * time.Second
)

// Child is a child of the supervisor. Its methods must not be called concurrently.
type Child struct {
	Name, Program string
	Dir           home.Dir
	Output        io.Writer
	Log           *slog.Logger

	Started time.Time // of the latest start
	cancel  context.CancelFunc
	exited  chan error // nil: not running
}

// Running reports whether the process runs, and logs an exit that it has not seen yet.
func (p *Child) Running() bool {
	select {
	case err := <-p.exited:
		p.Log.Warn("a child process has exited", "process", p.Name, "err", err)
		p.cancel()
		p.exited = nil
	default:
	}
	return p.exited != nil
}

// Ensure starts the process unless it is running.
func (p *Child) Ensure(args []string) {
	if p.Running() || time.Since(p.Started) < restartPause {
		return
	}
	ctx, cancel := context.WithCancel(context.Background())
	cmd, exited := Command(ctx, p.Program, args), make(chan error, 1)
	cmd.Stderr = p.Output
	if p.Name == Etcd {
		cmd.Env = append(cmd.Env, "NO_PROXY=*", "no_proxy=*") // raft would use the proxy that is meant for S3
	}
	p.Started, p.cancel, p.exited = time.Now(), cancel, exited
	go func() { exited <- p.run(cmd) }()
}

func (p *Child) run(cmd *exec.Cmd) error {
	runtime.LockOSThread() // the child's death signal is tied to this thread
	defer runtime.UnlockOSThread()
	cmd.SysProcAttr = childAttributes()
	if err := cmd.Start(); err != nil {
		return err
	}
	pidFile := p.Dir.Path(home.Run, p.Name+".pid")
	if err := os.WriteFile(pidFile, fmt.Appendln(nil, cmd.Process.Pid), 0o600); err != nil {
		p.Log.Warn("cannot write a pid file", "err", err)
	}
	defer os.Remove(pidFile)
	if p.Name != Etcd {
		exposeToOOMKiller(cmd.Process.Pid)
	}
	return cmd.Wait()
}

// PID returns 0 unless the child is running.
func PID(dir home.Dir, name string) int {
	text, _ := os.ReadFile(dir.Path(home.Run, name+".pid"))
	pid, _ := strconv.Atoi(strings.TrimSpace(string(text)))
	return pid
}

// Stop returns when the process has exited.
func (p *Child) Stop() {
	if p.exited != nil {
		p.cancel()
		<-p.exited
		p.exited, p.Started = nil, time.Time{}
	}
}

// Command prepares a redoubt command that does not inherit the server's own settings from the environment.
func Command(ctx context.Context, program string, args []string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Args[0] = "redoubt"
	cmd.Env = slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "REDOUBT_") })
	cmd.Cancel, cmd.WaitDelay = func() error { return cmd.Process.Signal(syscall.SIGTERM) }, StopTimeout
	return cmd
}
