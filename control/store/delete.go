package store

import (
	"context"
	"encoding/json"
	"fmt"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
)

// DeleteOptions of one deletion.
type DeleteOptions struct {
	Version           *int64        // that it must be at; nil: any
	FinalSnapshotName string        // of a cluster: made before it goes; "": none
	Fence             *Fence        // the reconciler's fence; nil for any other caller
	Check             *Precondition // nil: none; a pointer keeps the options comparable
	// Temporary says that the caller did not choose FinalSnapshotName. The snapshot expires, and a deletion that was
	// requested before keeps its own choice.
	Temporary bool
	// SkipFinalSnapshot replaces a deletion that waits for a final snapshot.
	SkipFinalSnapshot bool
}

// A Precondition may refuse a deletion. It returns the conditions under which its answer holds.
type Precondition func(context.Context) ([]clientv3.Cmp, error)

// Delete deletes a resource, or marks it for the reconciler to do so. The resource is
// returned as it was, with the operation. One that is marked already is no error, and
// the operation is that of the first time; unless that has failed, which begins another one.
func (c *Collection[S]) Delete(ctx context.Context, by, name string, o DeleteOptions) (*wire.Resource[S], error) {
	if name == c.kind.builtIn && name != "" {
		return nil, fmt.Errorf("%s %w", c.ref(name), ErrBuiltIn)
	}
	var gone *wire.Resource[S]
	err := retry(ctx, func() (bool, error) {
		t, err := c.look(ctx, name, nil, true)
		if err != nil {
			return false, err
		}
		if t.resource != nil && isProtected(t.resource) {
			return false, &ProtectedError{Cluster: name}
		}
		final := finalSnapshot{cluster: name, name: o.FinalSnapshotName, temporary: o.Temporary}
		if r := t.resource; r != nil && r.Deleting != nil {
			final = final.after(r.Deleting, o)
			failed, err := c.s.Operations.failed(ctx, r.Deleting.Operation)
			switch {
			case err != nil:
				return false, err
			case failed, final.cancels != "":
				r.Deleting = nil
			case r.Deleting.FinalSnapshotName == final.name:
				gone = r
				gone.Operation = r.Deleting.Operation
				return true, nil
			}
		}
		if err := c.changeable(t.resource, name, o.Version); err != nil {
			return false, err
		}
		by2, cmps := c.usedBy(t, name)
		if len(by2) > 0 {
			return false, &InUseError{Resource: c.ref(name), By: by2}
		}
		if o.Check != nil {
			more, err := (*o.Check)(ctx)
			if err != nil {
				return false, err
			}
			cmps = append(cmps, more...)
		}
		gone = t.resource
		op := c.operation(wire.OpDelete, name, by, gone.Version)
		ops := []clientv3.Op{clientv3.OpDelete(c.key(name))}
		if c.kind.reconciled {
			gone.Deleting = &wire.Deletion{Requested: c.s.time(), FinalSnapshotName: final.name, Operation: op.ID}
			ops = []clientv3.Op{put(c.key(name), gone)}
		}
		if c.kind.name == wire.Clusters {
			ops = append(ops, clientv3.OpDelete(ImportsPrefix+name))
		}
		more, also, err := final.writes(ctx, c.s, by)
		if err != nil {
			return false, err
		}
		cmps, ops = append(cmps, more...), append(ops, also...)
		ok, err := c.commitUnder(ctx, o.Fence, append(cmps, unchanged(c.key(name), t.mod)), op, ops...)
		gone.Operation = op.ID
		return ok, err
	})
	if err != nil {
		return nil, err
	}
	c.trim(ctx)
	return gone, nil
}

// finalSnapshot is what one request to delete a cluster does about its final snapshot.
type finalSnapshot struct {
	cluster   string
	name      string // "": none
	temporary bool
	repeated  bool   // the name is that of an earlier request
	cancels   string // the snapshot of an earlier request
}

// after adapts the request to an earlier one. Without a choice of its own, it takes no new snapshot, because the earlier
// deletion may have removed part of the data.
func (f finalSnapshot) after(earlier *wire.Deletion, o DeleteOptions) finalSnapshot {
	switch {
	case o.SkipFinalSnapshot:
		return finalSnapshot{cluster: f.cluster, cancels: earlier.FinalSnapshotName}
	case o.Temporary:
		return finalSnapshot{cluster: f.cluster, name: earlier.FinalSnapshotName, repeated: true}
	}
	return f
}

// writes returns its part of the deletion's transaction.
func (f finalSnapshot) writes(ctx context.Context, s *Store, by string) ([]clientv3.Cmp, []clientv3.Op, error) {
	switch {
	case f.cancels != "":
		return f.cancel(ctx, s, by)
	case f.name != "":
		return f.create(ctx, s, by)
	}
	return nil, nil, nil
}

// cancel deletes the earlier snapshot, unless that was completed.
func (f finalSnapshot) cancel(ctx context.Context, s *Store, by string) ([]clientv3.Cmp, []clientv3.Op, error) {
	old, mod, err := s.Snapshots.get(ctx, f.cancels)
	if isNotFound(err) {
		return nil, nil, nil
	}
	if err != nil || old.Deleting != nil || old.Spec.ClusterName != f.cluster || mayHaveFiles(old.Status) {
		return nil, nil, err
	}
	op := s.Snapshots.operation(wire.OpDelete, f.cancels, by, old.Version)
	old.Deleting = &wire.Deletion{Requested: s.time(), Operation: op.ID}
	return []clientv3.Cmp{unchanged(s.Snapshots.key(f.cancels), mod)}, s.putSnapshot(old, op), nil
}

// create adds the snapshot that the deletion waits for. One that an earlier deletion failed to create is tried again.
func (f finalSnapshot) create(ctx context.Context, s *Store, by string) ([]clientv3.Cmp, []clientv3.Op, error) {
	name := f.name
	snap := spec.Snapshot{Name: name, ClusterName: f.cluster, Temporary: f.temporary}
	snap.Default()
	problems := snap.Validate()
	unused := absent(s.Snapshots.key(name))
	old, mod, err := s.Snapshots.get(ctx, name)
	switch own := err == nil && old.Deleting == nil && old.Spec.ClusterName == f.cluster; {
	case own && hasFailed(old.Status):
		unused, snap.Temporary = unchanged(s.Snapshots.key(name), mod), f.repeated && old.Spec.Temporary
	case own && f.repeated:
		return nil, nil, nil
	case err == nil:
		problems = append(problems, spec.Problem{Path: "name", Message: fmt.Sprintf("snapshot %s already exists: choose another name", name)})
	case !isNotFound(err):
		return nil, nil, err
	}
	for i := range problems {
		problems[i].Path = "final_snapshot_name"
	}
	if err := problems.Err(); err != nil {
		return nil, nil, err
	}
	now := s.time()
	op := s.Snapshots.operation(wire.OpSnapshot, name, by, 1)
	return []clientv3.Cmp{unused}, s.putSnapshot(&wire.Resource[spec.Snapshot]{Version: 1, Spec: snap, Created: now, Updated: now}, op), nil
}

// putSnapshot stores a snapshot with the operation that changes it.
func (s *Store) putSnapshot(r *wire.Resource[spec.Snapshot], op *wire.Operation) []clientv3.Op {
	event := s.Events.of(op)
	return []clientv3.Op{put(s.Snapshots.key(r.Spec.Name), r), put(s.Operations.key(op.ID), op), put(s.Events.key(event.ID), event)}
}

// mayHaveFiles is false if the status of a snapshot shows that it was never completed.
func mayHaveFiles(status json.RawMessage) bool {
	var st spec.SnapshotStatus
	return len(status) > 0 && (json.Unmarshal(status, &st) != nil || len(st.URIs) > 0)
}

// hasFailed reports whether the status of a snapshot says that there is none.
func hasFailed(status json.RawMessage) bool {
	var st spec.SnapshotStatus
	return len(status) > 0 && json.Unmarshal(status, &st) == nil && st.Status == spec.Failed
}

func isProtected[S any](r *wire.Resource[S]) bool {
	c, ok := any(&r.Spec).(*spec.Cluster)
	return ok && c.Protected()
}
