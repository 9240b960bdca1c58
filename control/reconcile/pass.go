package reconcile

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/etcdfence"
)

// hurry is how soon a cluster is looked at again that is not as asked yet: what is
// waited for may change without anything that is watched.
const hurry = time.Second

// cluster looks at one cluster, decides and acts.
func (d *Driver) cluster(ctx context.Context, name string) (time.Duration, error) {
	c, err := d.cfg.Store.Cluster(ctx, name)
	if err != nil {
		return 0, err
	}
	if c == nil {
		d.unwatch(name)
		d.memory.forget(name)
		d.references.forget(name)
		d.reach.forget(name)
		d.reach.confirm(ctx, name, nil, nil)
		d.queue.add(keyOrphans)
		d.jobs.ForgetCluster(name)
		d.metrics.status(name, "")
		d.metrics.role(name, nil)
		return 0, nil
	}
	d.watch(name)
	d.expirePreflights(name, time.Now())
	in, err := d.observe(ctx, c)
	if err != nil {
		return 0, err
	}
	in.RunsPreflights = d.cfg.Preflight != nil
	in.Unreachable = d.reach.current(ctx, name, in.Nodes)
	in.Reached = d.reach.confirmed(name)
	wasTroubled := d.trouble(name).text != ""
	var unprepared error
	in.Trust, unprepared = d.trust(ctx, &in.Cluster)
	made, err := withLists(d, func(l *lists) (Decision, error) {
		whole, err := d.observeLists(ctx, c, in.Input, l)
		if err != nil {
			return Decision{}, err
		}
		return d.decide(ctx, whole, unprepared, l)
	})
	if err != nil {
		return 0, err
	}
	d.runPreflights(name, made.Preflights)
	d.recordRemovals(ctx, made)
	vetted := made
	vetted.Actions = d.reach.vet(ctx, in.Input, made.Actions)
	if err := d.carryOut(ctx, c, vetted); err != nil {
		return 0, err
	}
	d.reach.confirm(ctx, name, in.Nodes, made.Reach)
	d.metrics.status(name, string(made.Status.Status))
	d.metrics.role(name, made.Status.Region)
	again := made.Again
	if st := made.Status; st.Status != spec.Available || len(st.PendingChanges) > 0 || len(made.Actions) > 0 || wasTroubled || d.trouble(name).text != "" {
		again = hurry
	}
	return again, nil
}

// decide looks at the fleet, decides, and assigns, while no other cluster does: two
// must not take the same room. unprepared is why in.Trust is incomplete.
func (d *Driver) decide(ctx context.Context, in Input, unprepared error, l *lists) (Decision, error) {
	if err := d.placing.take(ctx); err != nil {
		return Decision{}, err
	}
	defer d.placing.release()
	view, err := l.view(ctx)
	if err != nil {
		return Decision{}, err
	}
	in.Now, in.Clock = time.Now(), d.cfg.Clock.Verdict()
	in.Assigned, in.Endpoints, in.HoldsEndpoints = view.Assigned, view.Endpoints, d.cfg.Endpoints != nil
	in.Hosts = d.memory.see(in.Now, view.Hosts, view.Assigned)
	d.memory.notServing(in.Now, in.Cluster.Name, in.Assigned, in.Nodes)
	in.Stalled = d.memory.stalledSince(in.Cluster.Name)
	made := Decide(in)
	if l.shared && !made.changesNothing(&in.Cluster) {
		return Decision{}, errSharedRead
	}
	unissued := cmp.Or(unprepared, d.issueAll(ctx, in, &made))
	if errors.Is(unissued, ErrDeposed) {
		return made, unissued
	}
	d.troubled(in.Cluster.Name, unissued)
	d.memory.stall(in.Now, in.Cluster.Name, made.Stalled)
	if !sameJSON(made.Status, in.Cluster.Status) {
		if err := d.cfg.Store.SetClusterStatus(ctx, in.Cluster.Name, made.Status); err != nil {
			return made, err
		}
	}
	for _, a := range made.Actions {
		switch a := a.(type) {
		case Assign:
			err = d.cfg.Fleet.Assign(ctx, a.Host, a.Assignment)
		case Unassign:
			err = d.cfg.Fleet.Unassign(ctx, a.Host, a.Node)
		case SetEndpoint:
			err = d.cfg.Endpoints.SetEndpoint(ctx, in.Cluster.Name, a.Endpoint)
		default:
			continue
		}
		if err := d.acted(ctx, in.Cluster.Name, a, err); err != nil {
			return made, err
		}
	}
	return made, nil
}

func sameJSON(a, b any) bool {
	x, err1 := json.Marshal(a)
	y, err2 := json.Marshal(b)
	return err1 == nil && err2 == nil && string(x) == string(y)
}

// acted notes an action that was taken, or says which one failed.
func (d *Driver) acted(ctx context.Context, cluster string, a Action, err error) error {
	d.metrics.action(a, err)
	if err != nil {
		return fmt.Errorf("%v: %w", a, err)
	}
	d.log.Info("acted", "cluster", cluster, "action", a.String())
	return d.cfg.Store.AddEvent(ctx, keyCluster+cluster, Event{Reason: a.reason(), Message: a.String()})
}

// remove carries RemoveCluster out.
func (d *Driver) remove(ctx context.Context, c *Cluster) error {
	if d.cfg.Credentials != nil {
		if err := d.cfg.Credentials.Revoke(ctx, c); err != nil {
			return err
		}
	}
	if err := d.cfg.Store.RemoveCluster(ctx, c.Name); err != nil {
		return err
	}
	d.jobs.ForgetCluster(c.Name)
	return nil
}

// carryOut does what a decision asks for beside assignments, and tells.
func (d *Driver) carryOut(ctx context.Context, c *Cluster, made Decision) error {
	for _, e := range made.Events {
		if err := d.cfg.Store.AddEvent(ctx, keyCluster+c.Name, e); err != nil {
			return err
		}
	}
	for _, o := range made.Operations {
		if err := d.cfg.Store.SetOperation(ctx, o); err != nil {
			return err
		}
	}
	for _, a := range made.Actions {
		var err error
		switch a := a.(type) {
		case Handover:
			d.memory.ask(c.Name, a, time.Now())
			err = d.cfg.Shards.RequestHandover(ctx, c.Name, a.Shard, a.request())
			if errors.Is(err, etcdfence.ErrNoLeader) {
				err = nil // it has ended by itself
			}
		case StartJob:
			d.startJob(c, a)
		case StopJob:
			d.jobs.Stop(c.Name, a.Key)
		case CreateSnapshot:
			config := c.Spec
			d.forgetLog(c.Name) // it may be there before anybody sees that it is made
			err = d.cfg.Store.RecordSnapshot(ctx, a.Name, spec.SnapshotStatus{
				Status: spec.Creating, Source: a.Source, CreatedAt: d.cfg.Clock.Agreed().UTC(), ClusterName: c.Name, ClusterConfiguration: &config,
			})
		case DeleteSnapshot:
			if !d.mayExpire() {
				continue
			}
			err = d.cfg.Store.DeleteSnapshot(ctx, a.Name)
		case RetireAuthority:
			err = d.cfg.Credentials.Retire(ctx, c.Name)
		case RemoveCluster:
			err = d.remove(ctx, c)
		default:
			continue
		}
		if err := d.acted(ctx, c.Name, a, err); err != nil {
			return err
		}
	}
	return nil
}
