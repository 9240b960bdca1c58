package cli

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/internal/telemetry/metricsserver"
)

func newHealth() *cobra.Command {
	cmd := &cobra.Command{
		Use: "health", Short: "Ask a node, agent or control plane whether it serves", Args: noArgs,
		Long: `Asks /healthz of a node, an agent or a control plane, at the address that it was given
as --metrics-listen or REDOUBT_METRICS_LISTEN. A node is healthy once it has loaded its
data. It is for containers, which have no curl, and for waiting between restarts.

` + exitHelp,
		Example: "  redoubt health\n  redoubt health --metrics-listen 10.0.1.17:9121 --wait 5m",
	}
	addr := cmd.Flags().String("metrics-listen", "127.0.0.1:9121", "where it serves /healthz, host:port or unix:path")
	wait := cmd.Flags().Duration("wait", 0, "keep asking for so long (default: ask once)")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if err := sourcesOf("metrics-listen").fill(cmd); err != nil {
			return err
		}
		err := metricsserver.Probe(cmd.Context(), *addr, *wait)
		if errors.Is(err, metricsserver.ErrAddress) {
			return usagef(cmd, "--metrics-listen: %w", err)
		}
		if err == nil {
			fmt.Fprintln(cmd.OutOrStdout(), "ok")
		}
		return err
	}
	return cmd
}
