// Package child runs a redoubt command, such as `snapshot create`, as a fenced child
// process of a node or control plane. The child publishes and deletes nothing once
// the etcd key that its parent works under is gone.
package child

import (
	"bytes"
	"context"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"time"
)

// FenceEnv is the environment variable that names the etcd key a child works under.
const FenceEnv = "REDOUBT_LEADER"

// gracePeriod is how long a child has after SIGTERM to remove what it has uploaded.
const gracePeriod = 10 * time.Second

// Cmd is a child process that has not been started. Its Stderr is taken.
type Cmd struct {
	*exec.Cmd
	stderr bytes.Buffer
}

// Command prepares a child with the environment env. When ctx ends the child
// gets SIGTERM, and SIGKILL after a grace period.
func Command(ctx context.Context, program string, args, env []string, fence string) *Cmd {
	c := &Cmd{Cmd: exec.CommandContext(ctx, program, args...)}
	c.Env = append(slices.Clip(env), FenceEnv+"="+fence)
	c.Cancel = func() error { return c.Process.Signal(syscall.SIGTERM) }
	c.WaitDelay = gracePeriod
	c.Stderr = &c.stderr
	return c
}

// Message is the error message of a child that has exited, without the program's name.
func (c *Cmd) Message() string {
	return strings.TrimPrefix(strings.TrimSpace(c.stderr.String()), "redoubt: ")
}
