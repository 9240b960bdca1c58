package usage

import (
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// SeparateFlags folds the connection flags of set out of --help, except those that select a cluster or a shard.
// --help-all lists them under heading. Call it after adding the command's other flags.
func SeparateFlags(cmd *cobra.Command, set *pflag.FlagSet, heading string) {
	cmd.InitDefaultHelpFlag()
	shown, folded := pflag.NewFlagSet("shown", pflag.ContinueOnError), pflag.NewFlagSet("folded", pflag.ContinueOnError)
	set.SortFlags, folded.SortFlags, shown.SortFlags = false, false, cmd.Flags().SortFlags
	shown.AddFlagSet(cmd.Flags())
	set.VisitAll(func(f *pflag.Flag) {
		switch {
		case f.Name != "cluster" && f.Name != "shard":
			folded.AddFlag(f)
		case shown.Lookup(f.Name) == nil:
			shown.AddFlag(f)
		}
	})
	template := cmd.UsageTemplate()
	endWith := func(text string) {
		const all = "{{.LocalFlags.FlagUsages | trimTrailingWhitespaces}}"
		cmd.SetUsageTemplate(strings.Replace(template, all, shown.FlagUsages()+"\n"+strings.TrimRight(text, "\n"), 1))
	}
	endWith("Use --help-all to list the connection flags, which you do not need on a server.")
	cmd.Flags().BoolFunc("help-all", "", func(string) error {
		endWith(heading + "\n" + folded.FlagUsages())
		return cmd.Flags().Set("help", "true")
	})
	cmd.Flags().Lookup("help-all").Hidden = true
}
