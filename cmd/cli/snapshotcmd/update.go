package snapshotcmd

import (
	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/cmd/cli/managed"
	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/cmd/cli/target"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
)

func newSnapshotUpdate() *cobra.Command {
	cmd := &cobra.Command{
		Use: "update NAME", Short: "Set the tags of a snapshot",
		Long:    "Sets tags of a snapshot that a control plane lists. Other snapshots have no tags.\n\n" + exit.Help,
		Example: "  redoubt snapshot update monday --tags keep=yes",
		Args: func(cmd *cobra.Command, args []string) error {
			if !cmd.Flags().Changed("tags") {
				return usage.Errorf(cmd, "nothing to update: set --tags")
			}
			return usage.OneArg("snapshot name")(cmd, args)
		},
	}
	tags := addTagsFlag(cmd)
	output.AddJSONFlag(cmd)
	t := target.AddVerbFlags(cmd, target.Verb{APIFlags: []string{"tags"}, AnyCluster: true})
	cmd.RunE = target.Run(t, func(cmd *cobra.Command, s *target.Session, args []string) error {
		return managed.For(cmd, s, managed.DefaultTimeout).TagSnapshot(args[0], *tags)
	})
	return cmd
}

func addTagsFlag(cmd *cobra.Command) *map[string]string {
	return cmd.Flags().StringToString("tags", nil, "tags in the control plane, as key=value pairs")
}
