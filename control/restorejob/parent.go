package restorejob

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"syscall"

	"github.com/redoubtdb/redoubt/internal/sys/child"
	"github.com/redoubtdb/redoubt/internal/sys/priority"
	"github.com/redoubtdb/redoubt/jobs/restore"
)

// Run runs a job in the child that command prepares, and returns once that has exited. The child ends with ctx.
//
// Errors: ErrNoSpace, ErrDied, and those that package restore names.
func Run(ctx context.Context, command func(context.Context) *child.Cmd, j Job, report restore.Progress, log *slog.Logger) (Outcome, error) {
	cmd := command(ctx)
	in, err := cmd.StdinPipe()
	if err != nil {
		return Outcome{}, err
	}
	defer in.Close()
	out, err := cmd.StdoutPipe()
	if err != nil {
		return Outcome{}, err
	}
	if err := cmd.Start(); err != nil {
		return Outcome{}, fmt.Errorf("start the restore's process: %w", err)
	}
	// Its CPU priority stays, unlike a snapshot's, because an application is usually waiting for the keys.
	priority.PreferForOOMKill(cmd.Process)

	_ = json.NewEncoder(in).Encode(j) // fails only if the child has ended, and then its exit says why
	last := readMessages(out, report, log)
	_ = in.Close() // ends a child whose output could not be read
	exit := cmd.Wait()

	switch {
	case last.Outcome != nil && last.Failure == nil:
		return *last.Outcome, nil
	case ctx.Err() != nil:
		return Outcome{}, context.Cause(ctx)
	case last.Outcome != nil:
		return *last.Outcome, last.Failure
	}
	log.Error("a restore's process has ended unexpectedly", "err", exit, "stderr", cmd.Message())
	return Outcome{}, fmt.Errorf("%w: %s", ErrDied, explainExit(cmd))
}

// readMessages returns the message with the outcome, or an empty one if the output ends without it.
func readMessages(out io.Reader, report restore.Progress, log *slog.Logger) message {
	lines := json.NewDecoder(out)
	for {
		var m message
		switch err := lines.Decode(&m); {
		case err != nil:
			return message{}
		case m.Outcome != nil:
			return m
		case m.Progress != nil:
			report(m.Progress.Doing, m.Progress.Done, m.Progress.Total)
		default:
			log.Warn("a restore's process has logged a warning", "record", m.Log)
		}
	}
}

// explainExit says in a line why a child has exited.
func explainExit(cmd *child.Cmd) string {
	if st, ok := cmd.ProcessState.Sys().(syscall.WaitStatus); ok && st.Signaled() && st.Signal() == syscall.SIGKILL {
		return "it was killed, probably by the OOM killer"
	}
	if first, _, _ := strings.Cut(cmd.Message(), "\n"); first != "" {
		return first
	}
	return cmd.ProcessState.String()
}
