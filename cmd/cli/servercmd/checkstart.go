package servercmd

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/componentcmd"
	"github.com/redoubtdb/redoubt/cmd/cli/controlcmd"
	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/cmd/cli/flags"
	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/internal/buildinfo"
	"github.com/redoubtdb/redoubt/server/setup"
)

func newCheckStart() *cobra.Command {
	return &cobra.Command{
		Use: setup.CheckStartCommand, Short: "Check the configuration for a server's next start", Hidden: true, Args: usage.NoArgs,
		Long: `A server runs this command before it restarts, and describes itself on stdin. To check a
server's files yourself, use "redoubt server restart --dry-run".

` + exit.Help,
		Example: "  redoubt server " + setup.CheckStartCommand,
		RunE: func(cmd *cobra.Command, _ []string) error {
			var c setup.StartCheck
			if err := json.NewDecoder(cmd.InOrStdin()).Decode(&c); err != nil {
				return usage.Errorf(cmd, "stdin: %w", err)
			}
			if c.AsksForVersion() {
				return output.JSON(cmd.OutOrStdout(), setup.VersionVerdict(buildinfo.Version()))
			}
			c.Args = flags.NormalizeArgs(cmd.Root(), c.Args)
			var verdict setup.StartVerdict
			if err := rehearse(cmd.Context(), c); err != nil {
				verdict.Problem = err.Error()
			}
			return output.JSON(cmd.OutOrStdout(), verdict)
		},
	}
}

// rehearse reads the configuration of a server, and then those of its control plane, agent and nodes.
func rehearse(ctx context.Context, c setup.StartCheck) error {
	var o options
	cmd := &cobra.Command{}
	src := o.bind(cmd)
	if err := cmd.ParseFlags(c.Args); err != nil {
		return err
	}
	dir, noDir := o.dir()
	_, err := o.load(cmd, src)
	if err = cmp.Or(noDir, err); err != nil {
		return err
	}
	was, next, err := c.Rehearse(ctx, dir, o.Request)
	if err == nil && next.Settings.Ports != was.Settings.Ports {
		err = checkNodePorts(next.Settings.Ports, c.Nodes)
	}
	if err != nil {
		return err
	}
	agent, control := o.config(dir, next).ServiceFlags(next)
	return cmp.Or(controlcmd.Rehearse(ctx, control), componentcmd.RehearseAgent(ctx, agent, c.Nodes))
}

// checkNodePorts refuses a range with which the agent would not start one of its nodes again.
func checkNodePorts(ports string, nodes []fleet.Assignment) error {
	first, last, err := flags.PortRange(ports)
	for _, a := range nodes {
		if err == nil && (a.Port < first || a.Port > last) {
			err = fmt.Errorf("ports: %s lacks port %d of node %s: include it, or run `redoubt server drain` first", ports, a.Port, a.Node)
		}
	}
	return err
}
