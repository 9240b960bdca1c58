package server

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

	"github.com/redoubtdb/redoubt/internal/server/home"
)

const (
	// restartPause is the least time between two starts of a child that exits by itself.
	restartPause = 2 * time.Second
	// stopTimeout is how long a process may take to exit before it is killed.
	stopTimeout = 15 * time.Second
)

// process is a child of the supervisor. Its methods must not be called concurrently.
type process struct {
	name, program string
	dir           home.Dir
	output        io.Writer
	log           *slog.Logger

	started time.Time
	cancel  context.CancelFunc
	exited  chan error // nil: not running
}

func (p *process) running() bool {
	select {
	case err := <-p.exited:
		p.log.Warn("a child process has exited", "process", p.name, "err", err)
		p.cancel()
		p.exited = nil
	default:
	}
	return p.exited != nil
}

// ensure starts the process unless it is running.
func (p *process) ensure(args []string) {
	if p.running() || time.Since(p.started) < restartPause {
		return
	}
	ctx, cancel := context.WithCancel(context.Background())
	cmd, exited := command(ctx, p.program, args), make(chan error, 1)
	cmd.Stderr = p.output
	if p.name == etcdProcess {
		cmd.Env = append(cmd.Env, "NO_PROXY=*", "no_proxy=*") // raft would use the proxy that is meant for S3
	}
	p.started, p.cancel, p.exited = time.Now(), cancel, exited
	go func() { exited <- p.run(cmd) }()
}

func (p *process) run(cmd *exec.Cmd) error {
	runtime.LockOSThread() // the child's death signal is tied to this thread
	defer runtime.UnlockOSThread()
	cmd.SysProcAttr = childAttributes()
	if err := cmd.Start(); err != nil {
		return err
	}
	pidFile := p.dir.Path(home.Run, p.name+".pid")
	if err := os.WriteFile(pidFile, fmt.Appendln(nil, cmd.Process.Pid), 0o600); err != nil {
		p.log.Warn("cannot write a pid file", "err", err)
	}
	defer os.Remove(pidFile)
	if p.name != etcdProcess {
		exposeToOOMKiller(cmd.Process.Pid)
	}
	return cmd.Wait()
}

// childPID returns 0 unless the child is running.
func childPID(dir home.Dir, name string) int {
	text, _ := os.ReadFile(dir.Path(home.Run, name+".pid"))
	pid, _ := strconv.Atoi(strings.TrimSpace(string(text)))
	return pid
}

// stop returns when the process has exited.
func (p *process) stop() {
	if p.exited != nil {
		p.cancel()
		<-p.exited
		p.exited, p.started = nil, time.Time{}
	}
}

// command prepares a redoubt command that does not inherit the server's own settings from the environment.
func command(ctx context.Context, program string, args []string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Args[0] = "redoubt"
	cmd.Env = slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "REDOUBT_") })
	cmd.Cancel, cmd.WaitDelay = func() error { return cmd.Process.Signal(syscall.SIGTERM) }, stopTimeout
	return cmd
}
