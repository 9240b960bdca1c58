package cli

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/internal/telemetry/metricsserver"
)

func newHealth() *cobra.Command {
	cmd := &cobra.Command{
		Use: "health", Short: "Check the health of a node, agent or control plane", Args: noArgs,
		Long: `Queries /healthz on a node, agent or control plane, at the address set by its
--metrics-listen or REDOUBT_METRICS_LISTEN. A node is healthy once it has loaded its
data. Use this command for health checks in containers that have no curl, and to wait
between the steps of a rolling restart.

` + exitHelp,
		Example: "  redoubt health\n  redoubt health --metrics-listen 10.0.1.17:9121 --wait 5m",
	}
	addr := cmd.Flags().String("metrics-listen", "127.0.0.1:9121", "address that serves /healthz, as host:port or unix:path")
	wait := cmd.Flags().Duration("wait", 0, "retry for up to this long (default: check once)")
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
