package cli

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	"github.com/redoubtdb/redoubt/control/spec"
)

// flagOnly are the commands in which an argument could be mistaken for something else: the source of an import, or
// the name of the process that starts.
var flagOnly = []string{"redoubt import", "redoubt dev", "redoubt node", "redoubt relay"}

// acceptClusterEitherWay lets the commands below parent take their cluster both as an argument and as --cluster.
// Commands with another argument keep only the flag.
func acceptClusterEitherWay(parent *cobra.Command) {
	for _, cmd := range parent.Commands() {
		_, operands, _ := strings.Cut(cmd.Use, " ")
		switch hasFlag := cmd.Flags().Lookup("cluster") != nil; {
		case cmd.Hidden, slices.Contains(flagOnly, cmd.CommandPath()):
		case cmd.HasSubCommands():
			acceptClusterEitherWay(cmd)
		case hasFlag && operands == "":
			cmd.Use += " [CLUSTER]"
			rewriteArgs(cmd, argumentToFlag)
		case !hasFlag && parent.Name() == "cluster" && strings.Trim(operands, "[]") == "NAME":
			cmd.Flags().String("cluster", "", "")
			cmd.Flags().Lookup("cluster").Hidden = true
			rewriteArgs(cmd, flagToArgument)
		}
	}
}

// argumentToFlag leaves anything but a name to the command's own check. That includes the value in "--yes false".
func argumentToFlag(cmd *cobra.Command, args []string) ([]string, error) {
	if len(args) != 1 || spec.CheckName(args[0]) != nil || slices.Contains([]string{"true", "false", "yes", "no"}, args[0]) {
		return args, nil
	}
	if err := checkSameCluster(cmd, args[0]); err != nil {
		return nil, err
	}
	return nil, cmd.Flags().Set("cluster", args[0])
}

// flagToArgument ignores REDOUBT_CLUSTER, so that a variable never selects the cluster to delete.
func flagToArgument(cmd *cobra.Command, args []string) ([]string, error) {
	if len(args) > 0 {
		return args, checkSameCluster(cmd, args[0])
	}
	if name := cmd.Flag("cluster").Value.String(); name != "" {
		return []string{name}, nil
	}
	return nil, nil
}

func checkSameCluster(cmd *cobra.Command, name string) error {
	if f := cmd.Flag("cluster"); f.Changed && f.Value.String() != name {
		return usage.Errorf(cmd, "the argument %q and --cluster %q name different clusters: use only one", name, f.Value)
	}
	return nil
}

// rewriteArgs passes a command's arguments through rewrite, before the command validates or uses them.
func rewriteArgs(cmd *cobra.Command, rewrite func(*cobra.Command, []string) ([]string, error)) {
	var rewritten []string
	validate := cmd.Args
	cmd.Args = func(cmd *cobra.Command, args []string) (err error) {
		if rewritten, err = rewrite(cmd, args); err != nil || validate == nil {
			return err
		}
		return validate(cmd, rewritten)
	}
	for _, hook := range []*func(*cobra.Command, []string) error{&cmd.PreRunE, &cmd.RunE} {
		if run := *hook; run != nil {
			*hook = func(cmd *cobra.Command, _ []string) error { return run(cmd, rewritten) }
		}
	}
}
