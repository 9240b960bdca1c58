// Command redoubt is a Redis-compatible database that is also the system of
// record: `redoubt dev` runs all of it in one process, `redoubt node` one node
// against a real etcd and object storage; the other commands look after what
// these keep. `redoubt help` lists them.
package main

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"syscall"

	"github.com/redoubtdb/redoubt/internal/base/printable"
	"github.com/redoubtdb/redoubt/internal/base/timerslack"
)

func main() {
	timerslack.Widen()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	// The second signal ends the process at once.
	context.AfterFunc(ctx, stop)
	os.Exit(run(ctx, os.Args[1:], os.Stdout, os.Stderr))
}

// run executes a command line and returns the exit code.
func run(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	// Whatever a command prints, no text of somebody else gives orders to a terminal.
	stdout, stderr = printable.NewWriter(stdout), printable.NewWriter(stderr)
	root := newRoot()
	root.SetArgs(typedArgs(root, args))
	root.SetOut(stdout)
	root.SetErr(stderr)
	cmd, err := root.ExecuteContextC(ctx)
	switch {
	case err == nil:
		return exitOK
	case ctx.Err() != nil && errors.Is(err, context.Canceled):
		err = errors.New("interrupted")
	}
	if logsJSON(cmd) {
		slog.New(slog.NewJSONHandler(stderr, nil)).Error("redoubt: "+err.Error(), "exit_code", exitCode(err))
	} else {
		report(stderr, err)
	}
	return exitCode(err)
}
