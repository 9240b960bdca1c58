package operator

import (
	"cmp"
	"context"
	"fmt"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/store"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/server/roster"
	"github.com/redoubtdb/redoubt/server/timing"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
)

// readDeparture returns what it has read so far with an error.
func (in *Installation) readDeparture(ctx context.Context, s roster.Survey, m roster.Machine) (d departure, err error) {
	d = departure{server: m, survey: s, key: in.State.Shared.Key, clusters: map[string]wire.Resource[spec.Cluster]{}, nodes: map[string]etcdfence.NodeInfo{}}
	if d.fleet, err = in.overview(ctx); err != nil {
		return d, err
	}
	err = timing.Retry(ctx, settleTimeout, in.Progress, func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, timing.ChangeTimeout)
		defer cancel()
		clusters, err := store.Attach(in.etcd, store.Options{}).Clusters.All(ctx)
		for _, c := range clusters {
			if c.Deleting == nil {
				d.clusters[c.Spec.Name] = c
			}
		}
		for _, a := range d.fleet.Assigned[m.Name] {
			if _, live := d.clusters[a.Cluster]; !live || a.Goal != fleet.Run || !s.Up(m) {
				continue
			}
			peers, err := clusterlog.Open(in.etcd, nil, nil, a.Cluster, nil).Shard(a.Shard).Fence.Peers(ctx)
			if err != nil {
				return fmt.Errorf("cannot list the nodes of cluster %s: %w", a.Cluster, err)
			}
			for _, n := range peers {
				d.nodes[n.ID] = n
			}
		}
		return err
	})
	return d, err
}

// readSettledDeparture does not take a server for dead because of one missed answer.
func (in *Installation) readSettledDeparture(ctx context.Context, s roster.Survey, m roster.Machine) (d departure, err error) {
	_ = timing.Retry(ctx, settleTimeout, in.Progress, func(context.Context) error { // after that, the silence counts
		if d, err = in.readDeparture(ctx, s, m); err != nil || d.doubtful() == "" {
			return nil
		}
		s, _ = in.Survey(ctx)
		return fmt.Errorf("server %s does not answer: waiting for its agent's lease to expire", d.doubtful())
	})
	return d, err
}

// Drain asks the control plane to move a server's nodes away. It does not wait for that.
func (in *Installation) Drain(ctx context.Context, name string, p Preview) error {
	s, _ := in.Survey(ctx)
	m, err := named(s.View, name)
	if err != nil {
		return err
	}
	d, err := in.readDeparture(ctx, s, m)
	if err != nil {
		return err
	}
	if p.Show(d.describeDrain()); p.DryRun {
		return nil
	}
	return in.setDraining(ctx, name, true)
}

// Undrain lets a server get nodes again.
func (in *Installation) Undrain(ctx context.Context, name string) error {
	v, _ := in.view(ctx)
	if m, err := named(v, name); err != nil {
		return err
	} else if m.Removing {
		return roster.Refusef("server %s is being removed", name)
	}
	return in.setDraining(ctx, name, false)
}

func (in *Installation) setDraining(ctx context.Context, name string, on bool) error {
	action := "server.undrain"
	if on {
		action = "server.drain"
	}
	err := in.write(ctx, func(ctx context.Context) error { return fleet.Open(in.etcd, fleet.Options{}).Drain(ctx, nil, name, on) })
	if err == nil {
		in.audit(ctx, action, "server/"+name)
	}
	return err
}

// evacuate drains a server until it has no shard's last node.
func (in *Installation) evacuate(ctx context.Context, m roster.Machine) error {
	if err := in.setDraining(ctx, m.Name, true); err != nil {
		return err
	}
	return timing.Retry(ctx, clusterTimeout, in.Progress, func(ctx context.Context) error {
		s, _ := in.Survey(ctx)
		d, err := in.readSettledDeparture(ctx, s, m)
		if err != nil {
			return err
		}
		return cmp.Or(d.checkRoom(), d.checkSuccessors())
	})
}

// Fleet returns the servers' agents and nodes, or nothing if etcd does not answer promptly.
func (in *Installation) Fleet(ctx context.Context) fleet.Overview {
	ctx, cancel := context.WithTimeout(ctx, timing.EtcdTimeout)
	defer cancel()
	all, _ := fleet.Open(in.etcd, fleet.Options{}).Overview(ctx)
	return all
}
