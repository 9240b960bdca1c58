package reconcile

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"strconv"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/spec"
)

// Regions is the clusters' relation to other regions.
type Regions interface {
	// Region needs only the main etcd.
	Region(ctx context.Context, cluster string) (Region, error)
	// CreateStandby creates a cluster's shards, users and parameters from the mirror in this region's bucket.
	CreateStandby(ctx context.Context, c *spec.Cluster, progress func(string)) error
	// Run mirrors a cluster, or follows the other region, until ctx ends. It calls changed once it has started, and
	// whenever the cluster's Region or topology may have changed.
	Run(ctx context.Context, c *spec.Cluster, changed func()) error
	// Leave takes a standby out of its pair, without contacting the other region.
	Leave(ctx context.Context, cluster string) error
	// Forget drops the lag of mirrors that the cluster no longer names.
	Forget(ctx context.Context, c *spec.Cluster) error
}

var errNoRegions = errors.New("this control plane does not support mirrors")

// MirrorFinisher is a Regions that can make a last copy.
type MirrorFinisher interface {
	// FinishMirror copies the last writes and snapshots of a cluster that is being deleted.
	FinishMirror(ctx context.Context, c *spec.Cluster) error
}

// Region is a cluster's part in a pair of regions. The zero value is that of a cluster without a pair.
type Region struct {
	Generation uint64
	// Paired: it is a standby, or has one.
	Paired bool
	// Following: its topology, users and parameters come from the other region.
	Following bool
	// Switching: it is handing them over, so they must not change.
	Switching bool
	// Changing: any step of a switchover or promotion is in progress here.
	Changing bool
	// Unchanged holds until any of this changes.
	Unchanged []clientv3.Cmp
	// PeerCA is the other region's ca_certificate; "": it is not known.
	PeerCA string
}

// frozen reports whether the reconciler must leave the topology, users and parameters alone.
func (r Region) frozen() bool { return r.Following || r.Switching }

// Heir is Shards that can keep what a cluster has inherited from another region.
type Heir interface {
	// Inherited returns the stored inheritance, and the keys that Project owns.
	Inherited(ctx context.Context, cluster string) (Inheritance, map[string]string, error)
	SetInheritance(ctx context.Context, cluster string, h Inheritance) error
	// While returns Shards whose writes of those keys fail once a condition does not hold.
	While(conditions []clientv3.Cmp) Heir
	Shards
}

// region reads a cluster's role. A new standby follows from the start, so that it never has this region's users.
func (d *Driver) region(ctx context.Context, c *Cluster) (r Region, err error) {
	if d.cfg.Regions != nil {
		r, err = d.cfg.Regions.Region(ctx, c.Name)
	}
	if err == nil && d.cfg.Regions != nil && c.Spec.MirrorStore == spec.NoMirror {
		err = d.cfg.Regions.Forget(ctx, &c.Spec)
	}
	if was := c.Status.Region; r.Generation == 0 {
		r.Following = was == nil && c.Spec.Standby || was != nil && was.Role == spec.RoleStandby
	}
	return r, err
}

// publish writes a cluster's users and parameters for its nodes. In a pair of regions, it replaces the parameters and
// the number of shards in the input with those that are in effect.
func (d *Driver) publish(ctx context.Context, in *observed, access Access) (err error) {
	c, r := &in.Cluster, in.Region
	local := project(access, in.parameters)
	if c.Deleting != nil || r.Following && r.Generation == 0 && c.Status.ObservedVersion == 0 {
		return nil
	}
	heir, ok := d.cfg.Shards.(Heir)
	if ok && c.Spec.Drill {
		return publishDrill(ctx, heir, in)
	}
	inherits := r.Generation > 0 || c.Status.Region != nil
	if ok && !inherits && c.Status.ObservedVersion == 0 {
		if inherits, err = d.inheritFromSource(ctx, heir, c, access); err != nil {
			return err
		}
	}
	if !ok || !inherits {
		return d.cfg.Shards.Project(ctx, c.Name, spec.Overlay(in.defaults, local))
	}
	heir = heir.While(r.Unchanged)
	was, actual, err := heir.Inherited(ctx, c.Name)
	if err != nil {
		return err
	}
	local[settingShards], actual[settingShards] = strconv.Itoa(c.Spec.NumShards), strconv.Itoa(len(in.Layout.Topology.Members()))
	local[settingACL], local[settingGroup] = c.Spec.ACLName, c.Spec.ParameterGroupName
	next, effective := was, actual
	switch {
	case r.Following:
		next, in.Inherited = Inheritance{Following: true, Local: local}, inheritedNames(differing(local, actual))
	case r.Switching:
		in.Applied, in.Inherited = c.Status.Applied, inheritedNames(was.Values)
	default:
		next = was.next(r.Generation, local, actual)
		effective, in.Inherited = overlay(local, next.Values), inheritedNames(next.Values)
	}
	in.RemovedUsers = removedUsers(in.Inherited, effective)
	if !sameJSON(was, next) {
		unchanged := append([]clientv3.Cmp{was.Unchanged(c.Name)}, r.Unchanged...) // or a revoked login could return
		if err := heir.While(unchanged).SetInheritance(ctx, c.Name, next); err != nil {
			return err
		}
	}
	if err := in.adopt(effective); err != nil || r.frozen() {
		return err
	}
	maps.DeleteFunc(effective, func(key, _ string) bool { return !strings.Contains(key, "/") })
	return heir.Project(ctx, c.Name, spec.Overlay(in.defaults, effective))
}

// adopt takes the parameters and the number of shards from the settings that are in effect.
func (in *observed) adopt(settings map[string]string) (err error) {
	in.parameters = map[string]string{}
	for key, text := range settings {
		if name, ok := strings.CutPrefix(key, "parameters/"); ok {
			var p struct{ Value string }
			if err := json.Unmarshal([]byte(text), &p); err != nil {
				return fmt.Errorf("inherited parameter %s: %w", name, err)
			}
			in.parameters[name] = p.Value
		}
	}
	in.Cluster.Spec.NumShards, err = strconv.Atoi(settings[settingShards])
	return err
}

// describeRegion fills in the role, and tells when it has changed.
func (d *decider) describeRegion() {
	r, was := d.in.Region, d.status.Region
	if r.Generation == 0 && !r.Following && !d.in.Cluster.Spec.Mirrored() && len(d.in.Inherited) == 0 {
		d.status.Region = nil
		return
	}
	now := &spec.RegionStatus{Role: spec.RolePrimary, Generation: r.Generation, Inherited: d.in.Inherited, RemovedUsers: d.in.RemovedUsers, PeerCACertificate: r.PeerCA}
	if r.Following {
		now.Role = spec.RoleStandby
	}
	if d.status.Region = now; was == nil || was.Role == now.Role {
		return
	}
	d.events = append(d.events, Event{Reason: "RegionRole", Message: "this region is now the " + now.Role})
	if !r.Following && len(now.Inherited) > 0 {
		d.events = append(d.events, Event{Warning: true, Reason: "Inherited", Message: "these settings stay as the other region had them until you change them here: " +
			strings.Join(abridge(now.DescribeInherited(), mostReasons), ", ")})
	}
}
