package managed

import (
	"cmp"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/resource"
	apiclient "github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/jobs/switchover"
	"github.com/redoubtdb/redoubt/region/pairing"
)

// Detach ends the pair.
func (c Call) Detach(generation uint64) error {
	now, err := c.client.Clusters.Region(c.cmd.Context(), c.cluster)
	if err != nil {
		return err
	}
	apply := func() error {
		return c.changeRegion(regionChange{send: (*apiclient.Clusters).Detach}, cmp.Or(generation, now.Generation))
	}
	if err := checkDetach(now, generation); err != nil {
		if dry, _ := c.cmd.Flags().GetBool("dry-run"); dry {
			return err
		}
		return apply() // the control plane decides, and audits its refusal
	}
	return ExplainDetach(c.cmd, c.cluster, pairing.Phase(now.Phase), apply)
}

// checkDetach predicts the control plane's refusal from the pair's status.
func checkDetach(now *wire.RegionPair, generation uint64) error {
	var v pairing.View
	if now.Generation > 0 {
		v.Own = &pairing.Record{Phase: pairing.Phase(now.Phase), Generation: now.Generation}
	}
	if generation != 0 && generation != now.Generation {
		return fmt.Errorf("%w: it is %d, not %d", switchover.ErrStale, now.Generation, generation)
	}
	_, err := pairing.Detach(v)
	return err
}

// ExplainDetach prints the effects of a detach in a phase, and then applies it, unless the command has --dry-run.
func ExplainDetach(cmd *cobra.Command, cluster string, phase pairing.Phase, apply func() error) error {
	p := &wire.Plan{Changed: phase != pairing.Detached && phase != pairing.Left, Effects: []wire.Effect{}}
	if p.Changed {
		p.Effects = []wire.Effect{
			{Kind: wire.EffectRisk, Cluster: cluster, Irreversible: true, Message: "The pair ends: no switchover is possible, and a promotion no longer stops the other region."},
			{Kind: wire.EffectChange, Cluster: cluster, Message: "The standby keeps its data, and stays read-only. To pair the regions again, delete it and create a new one."},
		}
	}
	return resource.PlanThen(cmd, func() (*wire.Plan, error) { return p, nil }, apply)
}
