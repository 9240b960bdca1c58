package managed

import (
	"maps"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/redoubtdb/redoubt/cmd/cli/flags"
	"github.com/redoubtdb/redoubt/cmd/cli/resource"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
)

func parameterFlags(f *pflag.FlagSet) {
	f.StringArray("set", nil, "parameter for this cluster, as NAME=VALUE, which overrides its group and the installation; can be repeated; \"redoubt settings CLUSTER --all\" lists them")
	f.StringSlice("unset", nil, "parameters to remove from the cluster, so that the group's value or the default applies")
	resource.MarkNonFields(f, "set", "unset")
}

// parameterChanges returns --set and --unset as a PATCH has them: nil removes a parameter.
func parameterChanges(cmd *cobra.Command) (map[string]any, error) {
	changes := map[string]any{}
	if cmd.Flag("set") == nil { // a standby inherits them
		return changes, nil
	}
	for _, text := range cmd.Flag("set").Value.(pflag.SliceValue).GetSlice() {
		for pair := range strings.SplitSeq(text, ",") { // no parameter's value has a comma
			name, value, complete := strings.Cut(pair, "=")
			if name = strings.ToLower(strings.TrimSpace(name)); !complete || name == "" {
				return nil, usage.Errorf(cmd, "--set must be NAME=VALUE, such as segment-age=1s, not %q", pair)
			}
			changes[name] = flags.ParameterValue(name, strings.TrimSpace(value))
		}
	}
	for _, name := range cmd.Flag("unset").Value.(pflag.SliceValue).GetSlice() {
		if name = strings.ToLower(name); changes[name] != nil {
			return nil, usage.Errorf(cmd, "%s is in both --set and --unset", name)
		}
		changes[name] = nil
	}
	return changes, nil
}

// clusterFields adds the fields of a cluster that have no flag of their name.
func clusterFields(cmd *cobra.Command, fields map[string]any) error {
	changes, err := parameterChanges(cmd)
	if err != nil {
		return err
	}
	if cmd.Name() == "create" { // prepareCluster applies --unset
		maps.DeleteFunc(changes, func(_ string, value any) bool { return value == nil })
	}
	if len(changes) > 0 {
		fields["parameters"] = changes
	}
	return restoreFields(cmd, fields)
}
