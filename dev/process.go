package dev

import (
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"sync"
	"syscall"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/node"
)

const (
	// restartAfter is how long a killed node stays down.
	restartAfter = time.Second
	// stopWithin is how long a node may take to shut down before it is killed.
	stopWithin = 30 * time.Second

	childLockName = "LOCK.nodes"
)

// process is a node that runs as a child process, so that it can be killed on its own.
type process struct {
	d     *Dev
	id    string
	shard int
	spec  childSpec

	mu   sync.Mutex
	role node.Role
}

// Role is the role that the child has last reported.
func (p *process) Role() node.Role {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.role
}

// Close does nothing: the child has exited when Run returns.
func (p *process) Close() error { return nil }

// Run keeps the child running until ctx ends. It restarts a child that was killed or shut down, and returns the
// error of one that has failed.
func (p *process) Run(ctx context.Context) error {
	for {
		if err := p.runOnce(ctx); err != nil || ctx.Err() != nil {
			return err
		}
		p.d.cfg.Logger.Warn("a node has exited and will be restarted", "node", p.id, "shard", p.shard, "after", restartAfter)
		// The process is known to be dead, so no replica has to wait for its lease.
		_, err := p.d.shard(p.shard).RevokeLeaderIf(ctx, func(l etcdfence.Leader) bool { return l.NodeID == p.id })
		if backoff.Sleep(ctx, restartAfter) != nil {
			return nil
		}
		if err != nil {
			return fmt.Errorf("end its lease: %w", err)
		}
	}
}

func (p *process) runOnce(ctx context.Context) error {
	reports, childEnd, err := os.Pipe()
	if err != nil {
		return err
	}
	defer reports.Close()
	cmd := exec.CommandContext(ctx, p.d.cfg.Program, append([]string{ChildCommand, p.id}, p.d.cfg.LogFlags...)...)
	cmd.Stderr, cmd.ExtraFiles = os.Stderr, []*os.File{p.d.childLock, childEnd}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // Ctrl-C reaches dev alone, which stops the nodes in order
	cmd.Cancel, cmd.WaitDelay = func() error { return cmd.Process.Signal(syscall.SIGTERM) }, stopWithin
	stdin, err := cmd.StdinPipe() // open until the child has exited, or this process has
	if err == nil {
		err = cmd.Start()
	}
	_ = childEnd.Close() // nothing was written
	if err != nil {
		if ctx.Err() != nil {
			return nil
		}
		return err
	}
	_ = gob.NewEncoder(stdin).Encode(&p.spec) // fails only if the child has exited, which Wait reports
	var failure error
	for in := gob.NewDecoder(reports); ; {
		var r childReport
		if in.Decode(&r) != nil {
			break
		}
		if r.Error != "" {
			failure = childError{r}
		} else {
			p.setRole(r.Role, cmd.Process.Pid)
		}
	}
	p.setRole(node.RoleLoading, cmd.Process.Pid)
	if exit, ok := errors.AsType[*exec.ExitError](cmd.Wait()); ok && exit.Exited() && failure == nil {
		return exit
	}
	return failure
}

// PrimaryPIDFile is the file that has the process ID of a shard's primary, while a dev in cluster mode runs on dir.
func PrimaryPIDFile(dir string, shard int) string {
	return filepath.Join(dir, runDir, "primary-"+strconv.Itoa(shard)+".pid")
}

func (p *process) setRole(role node.Role, pid int) {
	p.d.pidFiles.Lock()
	defer p.d.pidFiles.Unlock()
	var err error
	path, text := PrimaryPIDFile(p.d.cfg.Dir, p.shard), strconv.Itoa(pid)+"\n"
	if role == node.RolePrimary {
		err = writeFile(path, []byte(text))
	} else if old, _ := os.ReadFile(path); string(old) == text {
		err = os.Remove(path)
	}
	if err != nil {
		p.d.cfg.Logger.Warn("cannot update the primary's pid file", "err", err)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.role = role
}

// lockChildren takes the lock that children inherit. It waits for the children of a killed dev to exit, after which
// their leases may be revoked. Without create, it does nothing in a directory that never had children.
func (d *Dev) lockChildren(ctx context.Context, create bool) (err error) {
	flags := os.O_RDWR
	if create {
		flags |= os.O_CREATE
	}
	if d.childLock != nil {
		return nil
	}
	path := filepath.Join(d.cfg.Dir, childLockName)
	if d.childLock, err = os.OpenFile(path, flags, 0o600); errors.Is(err, fs.ErrNotExist) && !create {
		return nil
	} else if err != nil {
		return fmt.Errorf("dev: %w", err)
	}
	ctx, cancel := context.WithTimeoutCause(ctx, stopWithin, fmt.Errorf("a `redoubt %s` process of the last run still holds %s", ChildCommand, path))
	defer cancel()
	return d.await(ctx, func(context.Context) (bool, error) {
		err := syscall.Flock(int(d.childLock.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
		if errors.Is(err, syscall.EWOULDBLOCK) {
			return false, nil
		}
		return true, err
	})
}
