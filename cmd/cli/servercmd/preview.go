package servercmd

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/server/operator"
)

// preview prints the effects of a change: as the result of a dry run, and otherwise on stderr.
type preview struct {
	operator.Preview
	cmd *cobra.Command
}

func addDryRun(cmd *cobra.Command) *preview {
	p := &preview{cmd: cmd}
	cmd.Flags().BoolVar(&p.DryRun, "dry-run", false, "check the change and print its effects, without making it")
	p.Show = func(effects []string) {
		w := cmd.ErrOrStderr()
		if p.DryRun {
			w = cmd.OutOrStdout()
		}
		for _, effect := range effects {
			fmt.Fprintln(w, effect)
		}
	}
	return p
}

func (p *preview) conclude(err error, result string) error {
	if p.DryRun {
		result = "Dry run: nothing was changed."
	}
	return conclude(p.cmd, err, result)
}
