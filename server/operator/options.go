package operator

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/reconcile"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/peer"
	"github.com/redoubtdb/redoubt/server/roster"
)

// tryOptions checks changed options against the clusters, and then on every running machine.
func (in *Installation) tryOptions(ctx context.Context, s roster.Survey, was, next home.Amendments, dryRun bool) error {
	if was.Options() == next.Options() {
		return nil
	}
	clusters, err := in.liveClusters(ctx)
	if err != nil {
		return err
	}
	sizes := []string{"head-limit", "segment-size"}
	if tuning := next.Options().Only(sizes); !maps.Equal(tuning, was.Options().Only(sizes)) {
		if err := in.checkTuning(ctx, clusters, tuning); err != nil {
			return err
		}
	}
	trial := peer.OptionsTrial{Next: home.Amendments{Settings: next.Settings}, Mirrored: map[string][]string{}, DryRun: dryRun}
	for _, c := range clusters {
		if c.Spec.Mirrored() {
			trial.Mirrored[c.Spec.MirrorStore] = append(trial.Mirrored[c.Spec.MirrorStore], c.Spec.Name)
		}
	}
	for _, m := range s.Machines {
		if m.ID != in.State.Self.ID && (m.Removing || !s.Up(m)) { // a stall during the survey must not skip every machine
			continue
		}
		limited, cancel := context.WithTimeout(ctx, readyTimeout)
		_, err := peer.TryOptions.Call(limited, in.peers, m, trial)
		cancel()
		if err != nil {
			return fmt.Errorf("server %s: %w", m.Name, err)
		}
	}
	return nil
}

func (in *Installation) checkTuning(ctx context.Context, clusters []wire.Resource[spec.Cluster], tuning map[string]string) error {
	ctx, cancel := context.WithTimeout(ctx, readyTimeout)
	defer cancel()
	all, err := fleet.Open(in.etcd, fleet.Options{}).Overview(ctx)
	if err != nil {
		return err
	}
	parameters := map[string]map[string]string{"a new cluster": nil}
	for _, c := range clusters {
		_, published, err := reconcile.EtcdShards{Client: in.etcd}.Inherited(ctx, c.Spec.Name)
		if err != nil {
			return err
		}
		parameters["cluster "+c.Spec.Name] = reconcile.Settings(published).Parameters()
	}
	for _, host := range slices.Sorted(maps.Keys(all.Hosts)) {
		for _, cluster := range slices.Sorted(maps.Keys(parameters)) {
			if err := spec.CheckHeadLimit(spec.Overlay(all.Hosts[host].NodeConfig, tuning, parameters[cluster])); err != nil {
				return roster.Refusef("%s could not start on server %s: head-limit %v", cluster, host, err)
			}
		}
	}
	return nil
}
