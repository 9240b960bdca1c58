package node

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/snapshot"
)

// childEnds is how long a child may take to end when it is told to: it takes back what it has
// uploaded.
const childEnds = 10 * time.Second

// fenceEnv is the variable with which a child gets the key that it works under: it publishes and
// deletes nothing once that is gone. `redoubt snapshot` reads it.
const fenceEnv = "REDOUBT_LEADER"

// runSnapshotChild runs `redoubt snapshot automatic` for the node's shard. The child makes itself the
// first that the kernel ends when memory is short. It ends with ctx, with the node's process, and when
// the place is lost. Without dump it reads the data from object storage, else dump writes it. It is killed
// with errChildMemory before it takes more memory than is free.
func runSnapshotChild(ctx context.Context, cfg Config, s *settings, place *etcdfence.Snapshotter, free int64, dump func(io.Writer) (snapshot.Shard, error)) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		select {
		case <-place.Lost():
			cancel()
		case <-ctx.Done():
		}
	}()
	c := cfg.Snapshots
	args := append([]string{"snapshot", "automatic", "--shard", strconv.Itoa(cfg.Shard), "--keep-snapshots", strconv.Itoa(c.Keep), "--min-log", strconv.FormatInt(s.snapshotMinLog.Load(), 10)}, c.Args...)
	args = append(args, "--log-retention", s.retention(), "--log-retention-size", strconv.FormatInt(c.Retention.MaxBytes, 10))
	if len(cfg.EncryptionKeys) > 0 {
		args = append(args, "--encryption-key="+strings.Join(cfg.EncryptionKeys, ","), "--encrypt-snapshots="+strconv.FormatBool(cfg.EncryptSnapshots))
	}
	if dump != nil {
		args = append(args, "--from-stdin")
	}
	cmd := exec.CommandContext(ctx, c.Program, args...)
	cmd.Env = childEnviron(os.Environ(), c.Env, place.Fence())
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	cmd.WaitDelay = childEnds
	var errs bytes.Buffer
	cmd.Stderr = &errs
	held, err := cmd.StdinPipe() // that it ends tells the child of this process's end
	if err != nil {
		return err
	}
	defer held.Close()
	if err := cmd.Start(); err != nil {
		return err
	}
	// The limit holds until the child has exited, also while it cleans up after a cancellation.
	running, exited := context.WithCancel(context.WithoutCancel(ctx))
	limited := make(chan error, 1)
	go func() { limited <- limitChild(running, cmd.Process, free) }()
	var sent error
	if dump != nil {
		if sent = snapshot.SendMemory(held, dump); sent != nil {
			cancel()
		}
		_ = held.Close() // what it publishes is fenced all the same
	}
	err = cmd.Wait()
	exited()
	if tooLarge := <-limited; tooLarge != nil && err != nil {
		return tooLarge
	}
	if sent != nil && !errors.Is(sent, syscall.EPIPE) {
		return sent
	}
	return childError(err, strings.TrimSpace(errs.String()))
}

// childEnviron is what a child finds in its environment: no flags of this node's, and a small share of
// the processors.
func childEnviron(own, more []string, fence string) []string {
	var env []string
	for _, kv := range own {
		if !strings.HasPrefix(kv, "REDOUBT_") {
			env = append(env, kv)
		}
	}
	return append(append(env, more...), fenceEnv+"="+fence, "GOMAXPROCS="+strconv.Itoa(max(1, runtime.GOMAXPROCS(0)/4)))
}

// childError says in a line why a child failed.
func childError(err error, said string) error {
	var exit *exec.ExitError
	if !errors.As(err, &exit) {
		return err
	}
	if st, ok := exit.Sys().(syscall.WaitStatus); ok && st.Signaled() && st.Signal() == syscall.SIGKILL {
		return errors.New("the process that was making it was killed, as the kernel does when memory is short")
	}
	if said == "" {
		return err
	}
	return fmt.Errorf("%s", strings.ReplaceAll(strings.TrimPrefix(said, "redoubt: "), "\n", " "))
}
