package operator

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	apiclient "github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/test/cluster"
)

// followAdvice does what `redoubt server ls` has told the operator to do, if anything. The checks make no other repair.
func (w *world) followAdvice(m *machine, out string) (advised bool) {
	if strings.Contains(out, "start the servers that are down") || strings.Contains(out, "if another voter fails. Bring back ") {
		advised = true
		for _, other := range m.others() {
			if other.off {
				w.start(other)
			}
		}
	}
	if strings.Contains(out, ": run `redoubt recover --all`") {
		advised = true
		w.try(m, "recover --all --yes")
	}
	return advised
}

// awaitHealth heals the network, and follows the advice until both regions are healthy and shop accepts writes.
func (w *world) awaitHealth() {
	w.heal()
	for _, r := range w.regions() {
		w.await(healthCheck, "the servers of "+r.name+" are ready", func(context.Context) error { return w.tendServers(r) })
		w.await(healthCheck, "the clusters of "+r.name+" are available", r.settled)
	}
	if w.password != "" {
		w.aimWriters(w.regions()...)
		w.awaitWrites(5)
	}
}

// supervise restarts a server that has exited, as its systemd unit does.
func (w *world) supervise(m *machine) {
	if m.off || m.Running() {
		return
	}
	if m.Wait(patience) == 2 {
		lines := strings.Split(strings.TrimSpace(m.Log()), "\n")
		w.violate(healthCheck, "%s has exited for good: %s", m.Name, lines[len(lines)-1])
	}
	w.journal.Printf("%s has exited, and is restarted", m.Name)
	m.Restart()
}

// tendServers returns nil if every machine lists all as ready voters. Otherwise it follows the advice.
func (w *world) tendServers(r *region) error {
	for _, m := range r.machines {
		w.supervise(m)
	}
	for _, m := range r.machines {
		if m.off {
			continue
		}
		out, _ := cluster.Run(w, m.Command("server", "ls"))
		healthy := len(r.machines) == 1 || strings.Contains(out, "Redundant:")
		for _, listed := range r.machines {
			healthy = healthy && strings.Contains(strings.Join(strings.Fields(out), " "), listed.Name+" "+listed.Host.Address+" voter ready")
		}
		if w.followAdvice(m, out) || !healthy {
			return fmt.Errorf("%s$ redoubt server ls\n%s", m.Name, out)
		}
	}
	return nil
}

// settled returns nil if all clusters are available, and no change is in progress.
func (r *region) settled(ctx context.Context) error {
	return r.withAPI(func(api *apiclient.Client) error {
		clusters, err := api.Clusters.List(ctx)
		for _, c := range clusters {
			var s spec.ClusterStatus
			if json.Unmarshal(c.Status, &s) != nil || s.Status != "available" || s.ObservedVersion != c.Version || c.Deleting != nil {
				return fmt.Errorf("%s is %s: %s %v", c.Spec.Name, s.Status, s.Reason, s.PendingChanges)
			}
			for _, shard := range s.Shards {
				for _, n := range shard.Nodes {
					if n.Role != "primary" && n.Role != "replica" {
						return fmt.Errorf("node %s on %s is %s, in the role %q", n.Name, n.Host, n.State, n.Role)
					}
				}
			}
			if s.Region != nil {
				if pair, err := api.Clusters.Region(ctx, c.Spec.Name); err != nil {
					return err
				} else if !pair.Settled {
					return fmt.Errorf("the pair of %s is in the phase %s: %s %s", c.Spec.Name, pair.Phase, pair.Activity, pair.Problem)
				}
			}
		}
		snapshots, listErr := api.Snapshots.List(ctx)
		for _, b := range snapshots {
			var s spec.SnapshotStatus
			if json.Unmarshal(b.Status, &s) != nil || s.Status == "creating" || b.Deleting != nil {
				return fmt.Errorf("snapshot %s is %s: %s", b.Spec.Name, s.Status, s.Reason)
			}
		}
		return errors.Join(err, listErr)
	})
}
