package statuscmd

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/describe"
	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/control/health"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/jobs/admin"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/operator"
)

// serverHealth checks this server's installation: its machines, and all clusters unless it is given the status of one.
func serverHealth(ctx context.Context, status *admin.Status) (*wire.Health, error) {
	in, err := operator.Open(ctx, home.Find())
	if err != nil {
		return nil, err
	}
	defer in.Close()
	if status == nil {
		return new(health.Derive(in.FreshHealthFacts(ctx))), ctx.Err()
	}

	facts := in.HealthFacts(ctx, status.Cluster)
	facts.AddBucketFindings(status)
	h := health.Derive(facts)
	if state, _ := h.OfCluster(status.Cluster); state.Compare(h.State) > 0 {
		h.State = state // the cluster was not checked
	}
	return &h, ctx.Err()
}

// showInstallation is `redoubt status` without a cluster.
func showInstallation(cmd *cobra.Command, asJSON bool) error {
	w := cmd.OutOrStdout()
	h, err := serverHealth(cmd.Context(), nil)
	if err != nil {
		return err
	} else if asJSON {
		return output.JSON(w, h)
	}
	rows := [][]string{{"SERVER", "ADDRESS", "ROLE", "STATUS", "FREE DISK", "HEALTH"}}
	for _, m := range h.Machines {
		free := "-"
		if len(m.Disks) > 0 {
			free = output.Size(slices.MinFunc(m.Disks, func(a, b wire.Disk) int { return cmp.Compare(a.Free, b.Free) }).Free)
		}
		rows = append(rows, []string{m.Name, m.Address, m.Role, m.Status, free, describe.Health(h.OfMachine(m.Name))})
	}
	if err = output.Table(w, rows); err == nil && len(h.Clusters) > 0 {
		rows = [][]string{{"CLUSTER", "STATUS", "HEALTH"}}
		for _, c := range h.Clusters {
			rows = append(rows, []string{c.Name, c.Status, describe.Health(h.OfCluster(c.Name))})
		}
		fmt.Fprintln(w)
		err = output.Table(w, rows)
	}
	return cmp.Or(err, describe.PrintHealth(w, h.State, h.Conditions))
}
