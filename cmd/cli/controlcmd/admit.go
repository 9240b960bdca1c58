package controlcmd

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/connect"
	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/cmd/cli/flags"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdauth"
)

const admitLong = `Creates the etcd user for a host's agent, which authenticates with a certificate for the
name redoubt-host:HOST. That user can only read the host's assignments, report the
host's status, and route clients to clusters. Run this command with a control plane's
certificate before you start the agent. It is safe to run again.

` + exit.Help

const admitExample = `  redoubt control admit host-a1 host-b1 --config /etc/redoubt/control.yaml
  redoubt control admit --revoke host-a1 --config /etc/redoubt/control.yaml`

// admitTimeout bounds what is done for one host.
const admitTimeout = 30 * time.Second

// newAdmit returns `redoubt control admit`, which ignores controlFlags in a configuration file.
func newAdmit(controlFlags []string) *cobra.Command {
	var conn connect.Options
	var revoke bool
	cmd := &cobra.Command{Use: "admit HOST...", Short: "Create or revoke the etcd users of hosts", Long: admitLong, Example: admitExample}
	conn.AddEtcdFlags(cmd.Flags())
	cmd.Flags().String(flags.Config, "", "YAML configuration file whose keys are flag names")
	src := flags.NewSources(cmd.Flags(), controlFlags...)
	cmd.Flags().BoolVar(&revoke, "revoke", false, "delete the users instead")
	cmd.RunE = func(cmd *cobra.Command, hosts []string) error {
		if err := src.Fill(cmd); err != nil {
			return err
		}
		if len(conn.Etcd) == 0 || len(hosts) == 0 {
			return usage.Errorf(cmd, "--etcd and the --host-id of an agent must be given")
		}
		for _, id := range hosts {
			if err := etcdfence.CheckName(id); err != nil {
				return usage.Errorf(cmd, "%w", err)
			}
		}
		if err := conn.Check(cmd); err != nil {
			return err
		}
		return runAdmit(cmd, &conn, hosts, revoke)
	}
	return cmd
}

func runAdmit(cmd *cobra.Command, conn *connect.Options, hosts []string, revoke bool) (err error) {
	cli, err := conn.DialEtcd(cmd.Context())
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, connect.CloseEtcd(cli)) }()
	change, done := etcdauth.AdmitHost, "etcd has the user"
	if revoke {
		change, done = etcdauth.RevokeHost, "etcd has no user"
	}
	for _, id := range hosts {
		ctx, cancel := context.WithTimeout(cmd.Context(), admitTimeout)
		err := change(ctx, cli, id)
		cancel()
		if err != nil {
			return err
		}
		fmt.Fprintln(cmd.OutOrStdout(), done, etcdauth.Host(id))
	}
	return nil
}
