package resource

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/output"
	apiclient "github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/text/printable"
)

const effectsHelp = "The command first prints what restarts, closes or is lost, and what cannot be undone. It does not ask for confirmation, so try it with --dry-run."

// AddDryRun adds the flag that PlanThen and Patch read.
func AddDryRun(cmd *cobra.Command) {
	cmd.Flags().Bool("dry-run", false, "check the change and print what restarts, closes or is lost, but change nothing")
}

// PlanThen prints the effects of a change, and then makes it, unless the command has --dry-run.
func PlanThen(cmd *cobra.Command, plan func() (*wire.Plan, error), apply func() error) error {
	p, err := plan()
	if dry, _ := cmd.Flags().GetBool("dry-run"); dry {
		if err != nil {
			return err
		}
		return printPlan(cmd, p)
	}
	if err == nil {
		printEffects(cmd.ErrOrStderr(), p.Effects)
		return apply()
	}
	if !decidesNothing(err) {
		return err
	}
	if err := apply(); err != nil {
		return err
	}
	cmd.PrintErrln("Warning: the effects of this change were not checked:", err)
	return nil
}

// decidesNothing reports whether the real request follows a failed dry run. It does whenever the control plane can
// answer it, so that the audit log has the refusal, and a fault in the prediction blocks no repair.
func decidesNothing(err error) bool {
	answer, ok := errors.AsType[*apiclient.Error](err)
	return ok && answer.Status != http.StatusUnauthorized && answer.Status != http.StatusTooManyRequests
}

func printPlan(cmd *cobra.Command, p *wire.Plan) error {
	out := cmd.OutOrStdout()
	if asJSON, _ := cmd.Flags().GetBool("json"); asJSON {
		return output.JSON(out, p)
	}
	printEffects(out, p.Effects)
	if p.Warning != "" {
		cmd.PrintErrln("Warning:", p.Warning)
	}
	switch {
	case !p.Changed:
		fmt.Fprintln(out, "Everything is already as requested.")
	case p.Warning == "" && !slices.ContainsFunc(p.Effects, func(e wire.Effect) bool { return e.Kind != wire.EffectChange }):
		fmt.Fprintln(out, "Nothing restarts, closes or is lost.")
	}
	_, err := fmt.Fprintln(out, "Dry run: nothing was changed.")
	return err
}

func printEffects(w io.Writer, all []wire.Effect) {
	for i, e := range all {
		switch {
		case i > 0 && all[i-1].Cluster == e.Cluster:
		case e.Cluster == "":
			fmt.Fprintln(w, "Effects:")
		default:
			fmt.Fprintf(w, "Effects on cluster %s:\n", e.Cluster)
		}
		fmt.Fprintf(w, "  %-8s %s\n", e.Kind, printable.Line(e.String()))
	}
}

// Patch updates a resource through planThen, and passes the result to report.
func Patch[In, Out any](cmd *cobra.Command, all *apiclient.Resources[In, Out], name string, version int64, fields map[string]any, report func(*wire.Resource[Out]) error) error {
	return PlanThen(cmd, func() (*wire.Plan, error) { return all.PlanPatch(cmd.Context(), name, version, fields) }, func() error {
		next, err := all.Patch(cmd.Context(), name, version, fields)
		if err != nil {
			return err
		}
		return report(next)
	})
}
