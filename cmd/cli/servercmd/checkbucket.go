package servercmd

import (
	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	"github.com/redoubtdb/redoubt/server/setup"
)

func newCheckBucket() *cobra.Command {
	cmd := &cobra.Command{
		Use: setup.CheckBucketCommand, Short: "Read the bucket without the shared access keys", Hidden: true, Args: usage.NoArgs,
		Long: `Each server runs this command before "redoubt server set --access-keys none" takes effect.

` + exit.Help,
		Example: "  redoubt server " + setup.CheckBucketCommand,
	}
	find := addDir(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		dir, err := find()
		if err != nil {
			return err
		}
		return setup.CheckBucket(cmd.Context(), dir)
	}
	return cmd
}
