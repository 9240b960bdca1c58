package daemon

import (
	"context"
	"fmt"
	"io"
	"log/slog"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/redoubtdb/redoubt/cmd/cli/auditlog"
	"github.com/redoubtdb/redoubt/cmd/cli/connect"
	"github.com/redoubtdb/redoubt/cmd/cli/flags"
)

// ParseAsChild reads flags and their --config file as a server's child does, which inherits no REDOUBT_ variables.
func ParseAsChild(ctx context.Context, addFlags func(*pflag.FlagSet), args ...string) (*cobra.Command, *flags.Sources, error) {
	cmd := &cobra.Command{}
	cmd.SetContext(ctx)
	cmd.SetErr(io.Discard)
	addFlags(cmd.Flags())
	src := flags.NewSources(cmd.Flags())
	src.Getenv = func(string) (string, bool) { return "", false }
	if err := cmd.ParseFlags(args); err != nil {
		return nil, nil, err
	}
	return cmd, src, src.Fill(cmd)
}

// InFile names the file that an error probably comes from.
func InFile(path string, err error) error {
	if err == nil || path == "" {
		return err
	}
	return fmt.Errorf("%s: %w", path, err)
}

// ConfigOf returns the value of --config.
func ConfigOf(cmd *cobra.Command) string { return cmd.Flags().Lookup(flags.Config).Value.String() }

// TryAudit creates the log's file if that is missing, but writes no event.
func TryAudit(cmd *cobra.Command, o auditlog.Options, conn *connect.Options) error {
	l, err := o.Open(cmd, conn, "check", slog.New(slog.DiscardHandler), nil)
	if err != nil {
		return err
	}
	return l.Close()
}
