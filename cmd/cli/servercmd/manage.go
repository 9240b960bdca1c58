package servercmd

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/auditlog"
	"github.com/redoubtdb/redoubt/cmd/cli/controlapi"
	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/operator"
	"github.com/redoubtdb/redoubt/server/roster"
	"github.com/redoubtdb/redoubt/server/setup"
)

const maxTokenTTL = 365 * 24 * time.Hour

func progress(cmd *cobra.Command) func(string) {
	return func(why string) { fmt.Fprintln(cmd.ErrOrStderr(), why) }
}

// onInstallation completes a subcommand that works through the local server.
func onInstallation(cmd *cobra.Command, run func(context.Context, *operator.Installation, []string) error) *cobra.Command {
	find := addDir(cmd)
	cmd.Long += "\n\nRun it on any server, as root or as the owner of the server's directory.\n\n" + exit.Help
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		dir, err := find()
		if err != nil {
			return err
		}
		in, err := operator.Open(cmd.Context(), dir)
		if err != nil {
			return usage.Errorf(nil, "%w", err)
		}
		defer in.Close()
		in.Progress, in.Actor = progress(cmd), auditlog.LocalActor()
		return run(cmd.Context(), in, args)
	}
	return cmd
}

func optionalName(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	return usage.OneArg("name")(cmd, args)
}

func nameOrSelf(in *operator.Installation, args []string) string {
	if len(args) == 0 {
		return in.State.Self.Name
	}
	return args[0]
}

func joinCommand(ctx context.Context, in *operator.Installation, ttl time.Duration) (string, error) {
	t, err := in.CreateToken(ctx, ttl)
	address := in.State.Self.ServerAddr()
	if in.State.Self.EtcdPort == setup.DefaultEtcdPort {
		address = in.State.Self.Address
	}
	return "redoubt server --join " + output.ShellQuote(address) + " --token " + t.Text(), err
}

func newToken() *cobra.Command {
	cmd := &cobra.Command{
		Use: "token", Short: "Print a join command with a new token", Args: usage.NoArgs,
		Long: `Creates a join token, and prints the command that uses it. Any number of machines can join
with it until it expires, it is revoked or a server is removed. Keep it secret: a machine
that joins receives the master key.`,
		Example: "  redoubt server token\n  redoubt server token --ttl 15m",
	}
	cmd.AddCommand(newTokenList(), newTokenRevoke())
	ttl := cmd.Flags().Duration("ttl", roster.DefaultTokenTTL, "how long the token is valid")
	return onInstallation(cmd, func(ctx context.Context, in *operator.Installation, _ []string) error {
		if *ttl <= 0 || *ttl > maxTokenTTL {
			return usage.Errorf(cmd, "--ttl must be positive and at most a year, not %v", *ttl)
		}
		join, err := joinCommand(ctx, in, *ttl)
		if err != nil {
			return err
		}
		return printJoin(cmd, in.State.View, join)
	})
}

// printJoin prints a join command. Scripts run all of stdout, or take the last line of both streams, so the reminder of
// the zones goes first, and to stderr.
func printJoin(cmd *cobra.Command, v roster.View, join string) error {
	var zones []string
	for _, m := range v.Machines {
		if m.HasZone() {
			zones = append(zones, m.Name+" in "+m.AZ)
		}
	}
	if len(zones) > 0 {
		cmd.PrintErrf("The servers have zones (%s). Add --az with the new machine's zone to this command, because it cannot be set after the join.\n", strings.Join(zones, ", "))
	}
	_, err := fmt.Fprintln(cmd.OutOrStdout(), join)
	return err
}

const removed = `Server %s was removed. Its etcd users, its API token and all join tokens are revoked.
%s

Erase its disk. If that may be in the wrong hands, block the machine from the network,
and rotate the secrets that it had:
  - the bucket's access keys, or the machine's IAM role
  - the servers' CAs, which give access to etcd: redoubt server rotate ca
  - the API tokens: redoubt server rotate tokens --all
  - the master key: redoubt server rotate master-key --out FILE
  - each cluster's CA: redoubt cluster rotate-ca NAME
  - the passwords of database users: redoubt user update NAME --password-file FILE
Keep this order. New access keys go to all servers with: redoubt server set --access-keys FILE`

// removalResult asks for a replacement only if the installation, as it was before the removal, has no server to spare.
func removalResult(before roster.View, name string) string {
	remaining := 0
	for _, m := range before.Machines {
		if m.Name != name && !m.Removing {
			remaining++
		}
	}
	next := "To replace it, run `redoubt server token` on a server."
	if remaining >= roster.Voters {
		next = fmt.Sprintf("%d servers remain, which is enough for redundancy. Check it with `redoubt server ls`.", remaining)
	}
	return fmt.Sprintf(removed, name, next)
}

func newRemove() *cobra.Command {
	cmd := &cobra.Command{
		Use: "remove NAME", Aliases: []string{"rm", "delete"}, Short: "Remove a server", Args: usage.OneArg("name"),
		Long: `Removes a server, running or dead, and revokes its access. Its nodes are replaced on other
servers. A running server first hands over its primaries, and finally deletes its data
and keys. A removal cannot be undone; "redoubt server drain" can.

The command refuses to break etcd's quorum. If the server runs a shard's last node, the
command drains it and waits until that shard runs elsewhere. It refuses if no server has
room. After that wait, the removal finishes even if you interrupt it.`,
		Example: "  redoubt server remove db-3 --dry-run\n  redoubt server remove db-3",
	}
	p := addDryRun(cmd)
	force := cmd.Flags().Bool("force", false, "also stop a shard's last running node, which makes the shard unavailable")
	return onInstallation(cmd, func(ctx context.Context, in *operator.Installation, args []string) error {
		result := removalResult(in.State.View, args[0])
		return p.conclude(in.Remove(ctx, args[0], *force, p.Preview), result)
	})
}

func newRestart() *cobra.Command {
	cmd := &cobra.Command{
		Use: "restart [NAME]", Short: "Restart a server on its installed program", Args: optionalName,
		Long: `Restarts this server or the named one, and waits until it is ready. The server first hands
over etcd's leadership and its primaries. The command refuses to break etcd's quorum,
but a sole voter may restart.

Before anything stops, the installed program checks the server's configuration file and
those of its control plane, agent and nodes. After a mistake, the server keeps running.

If a new version is installed, the server's relay restarts too, and its clients
reconnect. To restart all servers on a new version, use "redoubt server upgrade".`,
		Example: "  redoubt server restart\n  redoubt server restart db-2",
	}
	dryRun := cmd.Flags().Bool("dry-run", false, "only check the quorum, the installed program and the configuration files")
	return onInstallation(cmd, func(ctx context.Context, in *operator.Installation, args []string) error {
		name := nameOrSelf(in, args)
		if *dryRun {
			return conclude(cmd, in.CheckRestart(ctx, name), "Server "+name+" can restart. Dry run: nothing was changed.")
		}
		status, err := in.Restart(ctx, name)
		if err == nil {
			_, err = fmt.Fprintf(cmd.OutOrStdout(), "Server %s is ready. It runs Redoubt %s.\n", name, status.Version)
		}
		return err
	})
}

func newRenew() *cobra.Command {
	cmd := &cobra.Command{
		Use: "renew [NAME]", Short: "Renew a server's certificates now", Args: optionalName,
		Long: `Replaces the certificates and private keys of this server or the named one, without a
restart. Servers do that by themselves 30 days before the certificates expire, and when
they start after a long stop.`,
		Example: "  redoubt server renew",
	}
	return onInstallation(cmd, func(ctx context.Context, in *operator.Installation, args []string) error {
		name := nameOrSelf(in, args)
		expiry, err := in.Renew(ctx, name)
		if err == nil {
			_, err = fmt.Fprintf(cmd.OutOrStdout(), "Server %s has new certificates, valid until %s.\n", name, expiry.Format(time.DateOnly))
		}
		return err
	})
}

func newEnv() *cobra.Command {
	cmd := &cobra.Command{
		Use: "env", Short: "Print this server's API login as shell variables", Args: usage.NoArgs,
		Long: `Prints the URL, CA and admin token of this server's control plane, for Terraform and other
clients. The token is revoked when the server is removed. For use on other machines,
see "redoubt cluster connection". The URL has the --endpoint-address, if there is one.
With a mirror store it has this server's address, because the other region may share that
name.`,
		Example: "  redoubt server env\n  eval \"$(redoubt server env)\" && terraform apply",
	}
	return onInstallation(cmd, func(_ context.Context, in *operator.Installation, _ []string) error {
		secret, err := in.Dir.APIToken()
		if err == nil {
			_, err = fmt.Fprintf(cmd.OutOrStdout(), "export REDOUBT_API=%s\nexport REDOUBT_API_CA=%s\nexport REDOUBT_TOKEN=%s\n",
				output.ShellQuote(controlapi.InstallationURL(in.State)), output.ShellQuote(in.Dir.Path(home.CA)), secret)
		}
		return err
	})
}
