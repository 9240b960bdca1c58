package managed

import (
	"errors"
	"fmt"
	"slices"

	"github.com/redoubtdb/redoubt/cmd/cli/output"
	apiclient "github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/jobs/admin"
)

// CreateSnapshot creates a snapshot that the control plane lists.
func (c Call) CreateSnapshot(name string, tags map[string]string) error {
	made, err := c.client.Snapshots.Create(c.cmd.Context(), spec.Snapshot{Name: name, ClusterName: c.cluster, Tags: tags})
	if err != nil {
		return err
	}
	if err := c.waiter.Follow(c.cmd, c.client, made.Operation); err != nil {
		return err
	}
	if *c.login.JSON {
		return c.ShowSnapshot(name)
	}
	_, err = fmt.Fprintf(c.cmd.OutOrStdout(), "Snapshot %s is verified and published. The control plane keeps it until you delete it.\n", name)
	return err
}

// ListSnapshots lists the snapshots of the cluster, or of all clusters if none is named, newest first.
func (c Call) ListSnapshots() error {
	all, err := c.client.Snapshots.List(c.cmd.Context())
	if err != nil {
		return err
	}
	all = slices.DeleteFunc(all, func(r wire.Resource[spec.Snapshot]) bool { return !c.covers(r.Spec) })
	slices.SortStableFunc(all, func(a, b wire.Resource[spec.Snapshot]) int { return b.Created.Compare(a.Created) })
	return Snapshots().PrintList(c.cmd.OutOrStdout(), all, *c.login.JSON)
}

// ShowSnapshot prints a snapshot.
func (c Call) ShowSnapshot(name string) error {
	found, err := c.snapshot(name)
	if err != nil {
		return err
	}
	if *c.login.JSON {
		return output.JSON(c.cmd.OutOrStdout(), found)
	}
	r := Snapshots()
	r.Facts = snapshotFacts
	return r.Print(c.cmd.OutOrStdout(), found)
}

// TagSnapshot sets tags of a snapshot.
func (c Call) TagSnapshot(name string, tags map[string]string) error {
	found, err := c.snapshot(name)
	if err != nil {
		return err
	}
	next, err := c.client.Snapshots.Patch(c.cmd.Context(), name, found.Version, map[string]any{"tags": tags})
	if err != nil {
		return err
	}
	return Snapshots().Changed(c.cmd, c.client, c.login, c.waiter, name, next, "is being updated", "was updated")
}

// DeleteSnapshot deletes a snapshot and its files.
func (c Call) DeleteSnapshot(name string) error {
	if _, err := c.snapshot(name); err != nil {
		return err
	}
	return Snapshots().RunDelete(c.cmd, c.client, c.login, c.waiter, name)
}

// snapshot reads a snapshot of the cluster. In the API, all clusters share one set of names.
func (c Call) snapshot(name string) (*wire.Resource[spec.Snapshot], error) {
	found, err := c.client.Snapshots.Get(c.cmd.Context(), name)
	if _, missing := errors.AsType[*apiclient.NotFoundError](err); missing && c.cluster == "" {
		return nil, fmt.Errorf("%w; for an automatic snapshot or one from a node's memory, add --cluster", err)
	}
	if err == nil && !c.covers(found.Spec) {
		return nil, fmt.Errorf("snapshot %s of cluster %s: %w; cluster %s has one of that name", name, c.cluster, admin.ErrNotFound, found.Spec.ClusterName)
	}
	return found, err
}

func (c Call) covers(s spec.Snapshot) bool { return c.cluster == "" || s.ClusterName == c.cluster }
