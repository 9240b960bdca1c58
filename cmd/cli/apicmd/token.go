package apicmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/redoubtdb/redoubt/cmd/cli/auditlog"
	"github.com/redoubtdb/redoubt/cmd/cli/connect"
	"github.com/redoubtdb/redoubt/cmd/cli/controlapi"
	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/cmd/cli/flags"
	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	apiclient "github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/control/token"
	"github.com/redoubtdb/redoubt/control/wire"
)

// NewToken returns `redoubt token`.
func NewToken() *cobra.Command {
	cmd := usage.Group("token", "Create, list and revoke control plane API tokens",
		`Manages the API tokens of the control plane. Each token has a role: read can view
everything except tokens and data, read-data can also read keys, values and their changes,
operate can change everything except tokens, and admin can do everything. etcd stores only
the SHA-256 hash of each token.

`+exit.Help)
	cmd.AddCommand(newTokenCreate(), newTokenList(), newTokenRevoke())
	return cmd
}

func newTokenCreate() *cobra.Command {
	cmd := &cobra.Command{
		Use: "create", Short: "Create an API token",
		Long: `Creates a token and prints it once; it cannot be shown again. The token expires after 90
days without use. With --expires-in, it expires at a fixed time instead, or never.

--clusters limits the token to those clusters and their snapshots. It can read the
users, ACLs and parameter groups that they use, and change those whose names also match
--clusters.

Create the first token with --bootstrap, which needs access to etcd instead of a token;
write access to etcd already grants full control. Use it also if the last admin token is
lost. The control plane records it in its audit log.

` + exit.Help,
		Example: "  redoubt token create --bootstrap --etcd http://10.0.1.5:2379\n" +
			"  redoubt token create --role operate --description terraform --expires-in 720h\n" +
			"  redoubt token create --role operate --clusters 'shop,shop-*'", Args: usage.NoArgs,
	}
	role := cmd.Flags().String("role", "", "role: read, read-data, operate or admin (with --bootstrap: admin)")
	description := cmd.Flags().String("description", "", "what the token is used for")
	expiresIn := cmd.Flags().Duration("expires-in", 0, "lifetime of the token; 0 means until it is revoked (default: until it is unused for 90 days)")
	clusters := cmd.Flags().StringSlice("clusters", nil, "clusters that the token can access: names, or prefixes such as shop-* (default: all)")
	bootstrap := cmd.Flags().Bool("bootstrap", false, "write the token directly to etcd")
	var conn connect.Options
	etcd := pflag.NewFlagSet("etcd", pflag.ContinueOnError)
	conn.AddEtcdFlags(etcd)
	cmd.Flags().AddFlagSet(etcd)
	a := controlapi.AddFlags(cmd)
	fromEnv := flags.NewSources(etcd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		n := wire.NewToken{Role: wire.Role(*role), Description: *description}
		if *expiresIn != 0 {
			n.Expires = time.Now().Add(*expiresIn).UTC().Truncate(time.Second)
		}
		n.NeverExpires = *expiresIn == 0 && cmd.Flags().Changed("expires-in")
		if cmd.Flags().Changed("clusters") {
			n.Clusters = append(wire.Scope{}, *clusters...)
		}
		if !*bootstrap {
			if n.Role == "" {
				return usage.Errorf(cmd, "--role must be given: read, read-data, operate or admin")
			}
			return controlapi.Run(a, func(cmd *cobra.Command, c *apiclient.Client, _ []string) error {
				made, err := c.CreateToken(cmd.Context(), n)
				return errors.Join(err, printToken(cmd, made, *a.JSON, err))
			})(cmd, args)
		}
		if err := fromEnv.Fill(cmd); err != nil {
			return err
		}
		if n.Role == "" {
			n.Role = wire.Admin
		}
		n.Default(time.Now())
		made, err := bootstrapToken(cmd, &conn, n)
		return errors.Join(err, printToken(cmd, made, *a.JSON, err))
	}
	return cmd
}

// bootstrapToken makes a token in etcd itself.
func bootstrapToken(cmd *cobra.Command, conn *connect.Options, n wire.NewToken) (made *wire.CreatedToken, err error) {
	if len(conn.Etcd) == 0 {
		return nil, usage.Errorf(cmd, "--bootstrap needs --etcd")
	}
	if err := conn.Check(cmd); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeoutCause(cmd.Context(), connect.ReachTimeout, fmt.Errorf("no answer within %v", connect.ReachTimeout))
	defer cancel()
	cli, err := conn.DialEtcd(ctx)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, connect.CloseEtcd(cli)) }()
	return token.Open(cli).Bootstrap(ctx, auditlog.LocalActor(), n)
}

func printToken(cmd *cobra.Command, made *wire.CreatedToken, asJSON bool, failed error) error {
	w := cmd.OutOrStdout()
	switch {
	case failed != nil:
		return nil
	case asJSON:
		return output.JSON(w, made)
	case !made.Expires.IsZero() && output.IsTerminal(cmd.ErrOrStderr()):
		fmt.Fprintf(cmd.ErrOrStderr(), "Token %s expires at %s.\n", made.ID, expiryText(&made.Token))
	}
	_, err := fmt.Fprintln(w, string(made.Secret))
	return err
}

func expiryText(t *wire.Token) string {
	if t.Sliding {
		return output.Time(t.Expires) + " if unused"
	}
	return output.Time(t.Expires)
}

func newTokenList() *cobra.Command {
	cmd := &cobra.Command{
		Use: "ls", Aliases: []string{"list"}, Short: "List API tokens, oldest first",
		Long: `Lists tokens by ID, oldest first. A token's ID is the part between rdt_ and the next
underscore. The tokens themselves are not stored and cannot be listed.

` + exit.Help,
		Example: "  redoubt token ls", Args: usage.NoArgs,
	}
	a := controlapi.AddFlags(cmd)
	cmd.RunE = controlapi.Run(a, func(cmd *cobra.Command, c *apiclient.Client, _ []string) error {
		all, err := c.Tokens(cmd.Context())
		if err != nil {
			return err
		}
		if *a.JSON {
			return output.JSON(cmd.OutOrStdout(), all)
		}
		rows := [][]string{{"ID", "ROLE", "CREATED", "EXPIRES", "BY", "CLUSTERS", "DESCRIPTION"}}
		for _, t := range all {
			rows = append(rows, []string{t.ID, string(t.Role), output.Time(t.Created), expiryText(&t), t.CreatedBy, cmp.Or(strings.Join(t.Clusters, ","), "all"), t.Description})
		}
		return output.Table(cmd.OutOrStdout(), rows)
	})
	return cmd
}

func newTokenRevoke() *cobra.Command {
	cmd := &cobra.Command{
		Use: "revoke ID", Short: "Revoke an API token",
		Long: `Revokes a token by its ID, with immediate effect on all control plane instances.
This cannot be undone, so its clients need a new token. "redoubt token ls" lists the IDs.

` + exit.Help,
		Example: "  redoubt token revoke q7ldm3x2zk4c", Args: usage.OneArg("token ID"),
	}
	a := controlapi.AddFlags(cmd)
	cmd.RunE = controlapi.Run(a, func(cmd *cobra.Command, c *apiclient.Client, args []string) error {
		if err := c.RevokeToken(cmd.Context(), args[0]); err != nil {
			return err
		}
		if *a.JSON {
			return output.JSON(cmd.OutOrStdout(), map[string]string{"revoked": args[0]})
		}
		_, err := fmt.Fprintf(cmd.OutOrStdout(), "Token %s was revoked. This cannot be undone.\n", args[0])
		return err
	})
	return cmd
}
