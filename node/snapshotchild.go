package node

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
	"github.com/redoubtdb/redoubt/internal/base/child"
	"github.com/redoubtdb/redoubt/snapshot"
)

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
	cmd := child.Command(ctx, c.Program, args, childEnviron(os.Environ(), c.Env), place.Fence())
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
