package reconcile

import (
	"context"
	"slices"

	"github.com/redoubtdb/redoubt/control/spec"
)

// Inventory is a Snapshotter that can tell the data of resources from other data under their names. etcd does not know
// everything in the bucket: it may have been lost, and operators create and remove snapshots without the API.
type Inventory interface {
	// HasData reports whether etcd or object storage has data under a cluster's name.
	HasData(ctx context.Context, cluster string) (bool, error)
	// Locate returns the URIs of a snapshot that was created. Errors: ErrSnapshotLost, ErrSnapshotDamaged, ErrSnapshotUnreadable.
	Locate(ctx context.Context, s Snapshot) ([]string, error)
	// For returns the Snapshotter that acts for these resources of one cluster, and adopts or removes only their snapshots.
	For(resources ...Snapshot) Snapshotter
}

// PriorData is the result of looking for data under the name of a new cluster.
type PriorData struct {
	Origin string // spec.DataCreated or spec.DataFound; "": no result
	Err    string // why the check failed
}

// priorData checks a cluster that has never been available, until its status has the result.
func (d *Driver) priorData(ctx context.Context, c *Cluster) PriorData {
	inventory, ok := d.cfg.Snapshotter.(Inventory)
	if !ok || c.Status.DataOrigin != "" || c.Status.ObservedVersion > 0 || c.Spec.Standby { // a standby begins with its mirror
		return PriorData{}
	}
	ctx, cancel := context.WithTimeout(ctx, d.cfg.Pass/3)
	defer cancel()
	switch found, err := inventory.HasData(ctx, c.Name); {
	case err != nil:
		return PriorData{Err: err.Error()}
	case found:
		return PriorData{Origin: spec.DataFound}
	}
	return PriorData{Origin: spec.DataCreated}
}

// recordOrigin reports whether the cluster may be created or deleted now. The status is written before any action,
// so it has the origin before this resource has stored anything.
func (d *decider) recordOrigin() bool {
	switch prior := d.in.Prior; {
	case prior.Err != "":
		d.block("cannot check for existing data: %s", prior.Err)
		return false
	case prior.Origin != "":
		d.status.DataOrigin = prior.Origin
	}
	return true
}

// adoptData makes found data the cluster's own if these operations complete its creation. After a failed creation that
// never happens, even if the cluster becomes available: the client may still clean up, as Terraform does.
func (d *decider) adoptData(changed []Operation) {
	created := slices.ContainsFunc(changed, func(o Operation) bool { return o.State == OpDone && (o.Kind == "create" || o.Kind == "restore") })
	if created && d.status.DataOrigin == spec.DataFound {
		d.status.DataOrigin = spec.DataAdopted
		d.events = append(d.events, Event{Reason: "DataAdopted", Message: "the cluster continues with the data that existed under its name"})
	}
}

// release removes a cluster whose data is not its own. Its log head in etcd, its objects and its snapshots stay.
func (d *decider) release() {
	d.events = append(d.events, Event{Warning: true, Reason: "DataKept", Message: "the data is kept, because it existed before this cluster, " +
		"whose creation did not succeed. A new cluster with this name continues with it"})
	d.act(RemoveCluster{Name: d.in.Cluster.Name})
}
