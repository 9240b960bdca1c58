// Package storecmd implements `redoubt store`.
package storecmd

import (
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/connect"
	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/cmd/cli/flags"
	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	"github.com/redoubtdb/redoubt/s3segments/bucketkeys"
	"github.com/redoubtdb/redoubt/s3segments/conformance"
)

const checkHelp = `Checks what Redoubt assumes of an object store: consistent reads and listings, conditional
writes, also concurrent and in parts, and deletions. It needs no installation, and is
safe to run alongside one. It makes about 2,000 requests and uploads 100 MB to a new
folder under _server/checks/, which it then deletes.

On a server it needs no flags, and checks that server's bucket. It cannot check whether
the store syncs an object to disk before it answers.

Exit codes: 0 all checks passed; 1 a check could not run; 2 invalid usage or
configuration; 3 the store failed a check.`

// New returns `redoubt store`.
func New() *cobra.Command {
	cmd := usage.Group("store", "Check an object store", "Commands for the bucket as a whole. They need neither etcd nor a cluster.\n\n"+exit.Help)
	cmd.AddCommand(newCheck())
	return cmd
}

func newCheck() *cobra.Command {
	cmd := &cobra.Command{
		Use: "check", Short: "Check that a bucket is safe for Redoubt", Long: checkHelp, Args: usage.NoArgs,
		Example: "  redoubt store check\n  redoubt store check --store s3://bucket/prod --store-endpoint https://s3.example.com --store-path-style",
	}
	var conn connect.Options
	set := cmd.Flags()
	conn.AddStoreFlags(set)
	set.String(flags.Config, "", "YAML configuration file whose keys are flag names, such as a node's")
	sources := flags.NewSources(set, flags.NodeNames()...)
	quick, asJSON := set.Bool("quick", false, "run only the checks of \"doctor\", with about 40 requests"), output.AddJSONFlag(cmd)
	cmd.PreRunE = func(cmd *cobra.Command, _ []string) error {
		if err := sources.Fill(cmd); err != nil {
			return err
		}
		if _, err := connect.UseServer(cmd, sources); err != nil {
			return err
		}
		if conn.Store == "" {
			return usage.Errorf(cmd, "specify the bucket with --store")
		}
		return conn.Check(cmd)
	}
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if *quick {
			return check(cmd, conn, conformance.Quick, *asJSON)
		}
		return check(cmd, conn, conformance.All, *asJSON)
	}
	return cmd
}

func check(cmd *cobra.Command, conn connect.Options, checks []conformance.Check, asJSON bool) error {
	ctx, out := cmd.Context(), cmd.OutOrStdout()
	store, err := conn.OpenStore(ctx, nil, nil)
	if err != nil {
		return err
	}
	defer store.Close()
	r, folder := report{Store: store.URL("")}, store.Folder(bucketkeys.ServerFolder)
	if _, err := folder.Clock(ctx); err != nil {
		return fmt.Errorf("cannot list %s: %w", r.Store, err)
	}
	for c, err := range conformance.Run(ctx, folder, checks) {
		next := resultOf(c, err)
		if r.Checks = append(r.Checks, next); !asJSON {
			next.print(out)
		}
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	if r.OK = !slices.ContainsFunc(r.Checks, func(c result) bool { return c.Result != passed }); asJSON {
		err = output.JSON(out, r)
	} else if r.OK {
		_, err = fmt.Fprintf(out, "\n%s has passed. Also make sure that the store syncs an object before it answers.\n", r.Store)
	}
	if err != nil {
		return err
	}
	return r.failure()
}
