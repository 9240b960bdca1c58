package statuscmd

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/cmd/cli/flags"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	"github.com/redoubtdb/redoubt/internal/telemetry/metricsserver"
)

// NewHealth returns `redoubt health`.
func NewHealth() *cobra.Command {
	cmd := &cobra.Command{
		Use: "health", Short: "Check the health of a node, agent or control plane", Args: usage.NoArgs,
		Long: `Queries /healthz on a node, agent or control plane, at the address set by its
--metrics-listen or REDOUBT_METRICS_LISTEN. A node is healthy once it has loaded its
data and, as a replica, built its search indexes. Use this command for health checks in
containers that have no curl, and to wait between the steps of a rolling restart.

` + exit.Help,
		Example: "  redoubt health\n  redoubt health --metrics-listen 10.0.1.17:9121 --wait 5m",
	}
	addr := cmd.Flags().String("metrics-listen", "127.0.0.1:9121", "address that serves /healthz, as host:port or unix:path")
	wait := cmd.Flags().Duration("wait", 0, "retry for up to this long (default: check once)")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if err := flags.SourcesOf("metrics-listen").Fill(cmd); err != nil {
			return err
		}
		err := metricsserver.Probe(cmd.Context(), *addr, *wait)
		if errors.Is(err, metricsserver.ErrAddress) {
			return usage.Errorf(cmd, "--metrics-listen: %w", err)
		}
		if err == nil {
			fmt.Fprintln(cmd.OutOrStdout(), "ok")
		}
		return err
	}
	return cmd
}
