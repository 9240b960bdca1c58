package snapshotter

import (
	"context"
	"errors"
	"io"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"strings"
	"syscall"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/config/autosnap"
	"github.com/redoubtdb/redoubt/internal/sys/child"
	"github.com/redoubtdb/redoubt/snapshot"
)

// Dump writes the data in the node's memory, and describes what it wrote.
type Dump = func(io.Writer) (snapshot.Shard, error)

// runChild runs `redoubt snapshot automatic` for the node's shard. The child makes itself the OOM killer's first
// choice. It exits when ctx ends, when the node's process exits, and when the lock is lost. It reads the data from
// dump, or from object storage if dump is nil. It is killed with ErrChildMemory before it takes more memory than is free.
func (s *Snapshotter) runChild(ctx context.Context, lock *etcdfence.Snapshotter, free int64, dump Dump) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		select {
		case <-lock.Lost():
			cancel()
		case <-ctx.Done():
		}
	}()
	c, settings := &s.cfg, s.env.Settings()
	args := append([]string{"snapshot", "automatic", "--shard", strconv.Itoa(c.Shard), "--keep-snapshots", strconv.Itoa(c.Keep), "--min-log", strconv.FormatInt(settings.MinLog, 10)}, c.Args...)
	args = append(args, "--log-retention", autosnap.FormatRetention(settings.Retention), "--log-retention-size", strconv.FormatInt(c.RetentionBytes, 10))
	if len(c.EncryptionKeys) > 0 {
		args = append(args, "--encryption-key="+strings.Join(c.EncryptionKeys, ","), "--encrypt-snapshots="+strconv.FormatBool(c.EncryptSnapshots))
	}
	if dump != nil {
		args = append(args, "--from-stdin")
	}
	cmd := child.Command(ctx, c.Program, args, childEnviron(os.Environ(), c.Environ), lock.Fence())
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
	return childError(err, cmd.Message())
}

// childEnviron is what a child finds in its environment: no flags of this node's, and a small share of
// the processors.
func childEnviron(own, more []string) []string {
	var env []string
	for _, kv := range own {
		if !strings.HasPrefix(kv, "REDOUBT_") {
			env = append(env, kv)
		}
	}
	return append(append(env, more...), "GOMAXPROCS="+strconv.Itoa(max(1, runtime.GOMAXPROCS(0)/4)))
}

// childError says in a line why a child failed.
func childError(err error, said string) error {
	var exit *exec.ExitError
	if !errors.As(err, &exit) {
		return err
	}
	if st, ok := exit.Sys().(syscall.WaitStatus); ok && st.Signaled() && st.Signal() == syscall.SIGKILL {
		return errors.New("the snapshot process was killed, probably by the OOM killer")
	}
	if said == "" {
		return err
	}
	return errors.New(strings.ReplaceAll(said, "\n", " "))
}
