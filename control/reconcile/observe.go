package reconcile

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/config/autosnap"
)

// observed is an Input but for what comes from lists, and all parameters.
type observed struct {
	Input
	parameters map[string]string
	defaults   Settings
}

// observe reads a cluster's state, and publishes its users and parameters.
func (d *Driver) observe(ctx context.Context, c *Cluster) (observed, error) {
	in := observed{Input: Input{Policy: d.cfg.Policy, Cluster: *c, Shards: map[int]Shard{}, Jobs: d.observeJobs(c.Name)}}
	var err error
	if in.Region, err = d.region(ctx, c); err != nil { // first, so that a new primary region sees all that it has inherited
		return in, err
	}
	err = d.observeShards(ctx, &in.Input) // after the jobs, so that it sees what the finished ones have done
	if err != nil {
		return in, err
	}
	_, in.ChecksStorage = d.cfg.Snapshotter.(StorageChecker)
	if s, ok := d.cfg.Snapshotter.(Scrubbed); ok {
		if in.Damage, err = s.KnownDamage(ctx, c.Name); err != nil {
			return in, err
		}
	}
	if d.cfg.Endpoints != nil {
		if in.Relays, err = d.cfg.Endpoints.Relays(ctx, c.Name); err != nil {
			return in, err
		}
	}
	d.references.reset(c.Name)
	group, err := d.cfg.Store.Parameters(ctx, c.Spec.ParameterGroupName)
	if err != nil {
		return in, err
	}
	in.parameters = spec.Overlay(group.Values, c.Spec.Parameters)
	if in.defaults, err = d.defaults(ctx, c, in.parameters); err != nil {
		return in, err
	}
	access, err := d.cfg.Store.Access(ctx, c.Spec.ACLName)
	if err != nil {
		return in, err
	}
	access.DefaultUser = c.Spec.DefaultUserName()
	in.Applied = map[string]time.Time{keyGroup + c.Spec.ParameterGroupName: group.Changed}
	maps.Copy(in.Applied, access.Changed)
	if len(access.Changed) > 0 { // a Store need not report it
		d.references.set(c.Name, in.Applied)
	}
	if err := d.publish(ctx, &in, access); err != nil {
		return in, err
	}
	for name, v := range in.parameters {
		if d.cfg.AtStart(name) {
			if in.AtStart == nil {
				in.AtStart = map[string]string{}
			}
			in.AtStart[name] = v
		}
	}
	in.Prior = d.priorData(ctx, c)
	in.Retention = d.retention(in.parameters)
	return in, nil
}

// observeLists adds a cluster's operations and snapshots, and the log since those.
func (d *Driver) observeLists(ctx context.Context, c *Cluster, in Input, l *lists) (_ Input, err error) {
	if in.Operations, err = l.operations(ctx, keyCluster+c.Name); err != nil {
		return in, err
	}
	snapshots, err := l.snapshots(ctx)
	if err != nil {
		return in, err
	}
	in.Snapshots = snapshotsOf(c.Name, snapshots)
	if !in.Region.Following && len(in.Shards) == len(in.Layout.Topology.Members()) { // it would wait for an unreachable etcd
		in.Log, in.Past = d.logOf(ctx, c, in.Snapshots, in.Retention, slowReplaysOf(in.Nodes), in.Damage)
	}
	return in, nil
}

// state reads a shard; a while is enough for one.
func (d *Driver) state(ctx context.Context, cluster string, shard int) (etcdfence.State, error) {
	ctx, cancel := context.WithTimeout(ctx, d.cfg.Pass/3)
	defer cancel()
	return d.cfg.Shards.State(ctx, cluster, shard)
}

// logEvery is how often the length of a cluster's log is looked up, which lists objects.
const logEvery = 5 * time.Minute

// Scrubbed is a Snapshotter that knows what scrubbing has found.
type Scrubbed interface {
	// KnownDamage returns a cluster's findings, by shard. It does not ask object storage.
	KnownDamage(ctx context.Context, cluster string) (map[int]Damage, error)
}

// Damage is what scrubbing has found in a shard's objects.
type Damage struct {
	Critical bool   // no node could load the shard
	Findings string // changes with them
}

type seenLog struct {
	Log
	at   time.Time
	past Past
	of   string // the retention, the slow replays, the role, the damage and the snapshots that it was seen with
}

// logOf is how far a cluster's log has come, as of some minutes ago at most. While a
// snapshot is made it is not looked up, and what was seen before counts no more then:
// another snapshot would be due as soon as that one is there.
func (d *Driver) logOf(ctx context.Context, c *Cluster, snapshots []Snapshot, retention time.Duration, slow slowReplays, damage map[int]Damage) (Log, Past) {
	if c.Deleting != nil || c.Status.ObservedVersion == 0 {
		return Log{}, Past{}
	}
	if slices.ContainsFunc(snapshots, func(s Snapshot) bool { return s.Status.Status == spec.Creating }) {
		d.forgetLog(c.Name)
		return Log{}, Past{}
	}
	of := fmt.Sprint(c.Created, retention, slow, c.Status.Region, damage, d.mayExpire())
	for _, s := range snapshots {
		of += " " + s.Name
	}
	d.mu.Lock()
	seen, ok := d.logs[c.Name]
	d.mu.Unlock()
	if ok && seen.of == of && time.Since(seen.at) < logEvery {
		return seen.Log, seen.past
	}
	l, err := d.cfg.Snapshotter.Log(ctx, c.Name)
	if err != nil {
		d.log.Warn("cannot determine the log length", "cluster", c.Name, "err", err)
	}
	if l.Sharded {
		d.maintain(c, retention, slow)
	}
	d.startExpiry(c, retention)
	var past Past
	if r, ok := d.cfg.Snapshotter.(Restorer); ok && err == nil && d.believesClock() {
		if past, err = r.Past(ctx, c.Name, retention); err != nil {
			d.log.Warn("cannot determine the restorable range", "cluster", c.Name, "err", err)
		}
	}
	if !d.mayExpire() {
		past.Spare = nil // or the pass after a correction would delete by the wrong time
	}
	d.mu.Lock()
	d.logs[c.Name] = seenLog{l, time.Now(), past, of}
	d.mu.Unlock()
	return l, past
}

// retention is that of a cluster with some parameters. Of one that cannot be read all is kept.
func (d *Driver) retention(parameters map[string]string) time.Duration {
	if _, keeps := d.cfg.Snapshotter.(Restorer); !keeps {
		return 0
	}
	text, given := parameters[spec.LogRetention]
	if !given {
		return day
	}
	retention, err := autosnap.ParseRetention(text)
	if err != nil {
		return autosnap.MaxRetention
	}
	return retention
}

func (d *Driver) forgetLog(cluster string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.logs, cluster)
}
