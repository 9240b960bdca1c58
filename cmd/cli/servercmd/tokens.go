package servercmd

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	"github.com/redoubtdb/redoubt/server/operator"
	"github.com/redoubtdb/redoubt/server/roster"
)

func newTokenList() *cobra.Command {
	cmd := &cobra.Command{
		Use: "ls", Aliases: []string{"list"}, Short: "List the join tokens", Args: usage.NoArgs,
		Long: `Lists the valid join tokens, the oldest first. The audit log shows by these IDs who has
created a token, and which machines have joined with it.`,
		Example: "  redoubt server token ls",
	}
	asJSON := output.AddJSONFlag(cmd)
	return onInstallation(cmd, func(ctx context.Context, in *operator.Installation, _ []string) error {
		all, err := in.Tokens(ctx)
		if err != nil {
			return err
		}
		if *asJSON {
			return output.JSON(cmd.OutOrStdout(), all)
		}
		rows := [][]string{{"ID", "EXPIRES"}}
		for _, t := range all {
			rows = append(rows, []string{t.ID, t.Expires.Format(time.RFC3339)})
		}
		return output.Table(cmd.OutOrStdout(), rows)
	})
}

func newTokenRevoke() *cobra.Command {
	cmd := &cobra.Command{
		Use: "revoke [ID]", Short: "Revoke a join token", Args: optionalName,
		Long: `Revokes a join token, given by its ID or in full. Machines that have joined remain.
This cannot be undone, but "redoubt server token" creates another.`,
		Example: "  redoubt server token revoke 3f9a61c07be2\n  redoubt server token revoke --all",
	}
	all := cmd.Flags().Bool("all", false, "revoke every join token")
	return onInstallation(cmd, func(ctx context.Context, in *operator.Installation, _ []string) error {
		id := cmd.Flags().Arg(0)
		if *all != (id == "") {
			return usage.Errorf(cmd, "give either a token's ID or --all")
		}
		if t, err := roster.ParseToken(id); err == nil {
			id = t.ID()
		}
		n, err := in.RevokeTokens(ctx, id)
		return conclude(cmd, err, fmt.Sprintf("Join tokens revoked: %d.", n))
	})
}
