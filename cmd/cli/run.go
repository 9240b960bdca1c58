package cli

import (
	"context"
	"errors"
	"io"
	"log/slog"

	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/cmd/cli/flags"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	"github.com/redoubtdb/redoubt/internal/text/printable"
	"github.com/redoubtdb/redoubt/jobs/childexit"
)

// Run executes a command line and returns the exit code.
func Run(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	// Escape control characters, so that keys and other untrusted text cannot control the terminal.
	stdout, stderr = printable.NewWriter(stdout), printable.NewWriter(stderr)
	root := newRoot()
	root.SetArgs(flags.NormalizeArgs(root, args))
	root.SetOut(stdout)
	root.SetErr(stderr)
	cmd, err := root.ExecuteContextC(ctx)
	switch {
	case err == nil:
		return exit.OK
	case ctx.Err() != nil && errors.Is(err, context.Canceled):
		err = errors.New("interrupted")
	}
	code := childexit.Refine(exit.Code(err), err)
	if logsJSON(cmd) {
		slog.New(slog.NewJSONHandler(stderr, nil)).Error("redoubt: "+err.Error(), "exit_code", code)
	} else {
		usage.Report(stderr, err)
	}
	return code
}
