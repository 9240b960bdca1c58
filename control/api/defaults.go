package api

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/store"
)

// giveDefaultKey gives the installation's key to a new cluster that names none.
func (a *API) giveDefaultKey(r *request, was, c *spec.Cluster) error {
	if was != nil {
		return nil
	}
	c.KMSKeyARN = cmp.Or(c.KMSKeyARN, a.access.DefaultKMSKeyARN)
	if c.KMSKeyARN != "" || a.access.OwnKMSKeyARN == "" {
		return nil
	}

	founding, err := a.store.Founding(r.Context())
	if founding.Recorded() {
		c.KMSKeyARN = a.access.OwnKMSKeyARN
	}
	return err
}

// settleDefaults completes a cluster whose key is settled. was is nil for a new one.
func (a *API) settleDefaults(r *request, was, c *spec.Cluster) error {
	if was == nil {
		return a.giveDefaults(r, c)
	}
	c.DefaultsVersion, c.Inherit = cmp.Or(c.DefaultsVersion, was.DefaultsVersion), was.Inherit
	if r.given.has(spec.FieldEncryptSnapshots) {
		return nil
	}
	if was.DefaultsVersion >= spec.DefaultsV2 {
		c.EncryptSnapshots = was.EncryptSnapshots // the body that has created a cluster must not end its encryption
	}
	if c.FirstKeyEncryptsSnapshots(was) {
		c.EncryptSnapshots = true // as if it had been created with that key
	}
	return nil
}

// giveDefaults fills in what a new cluster's request has left open: from its source if it has one, and otherwise from
// the installation.
func (a *API) giveDefaults(r *request, c *spec.Cluster) error {
	var open []string
	if c.DefaultsVersion == 0 {
		open = append(open, spec.FieldDefaultsVersion)
	}
	if !r.given.has(spec.FieldEncryptSnapshots) {
		open = append(open, spec.FieldEncryptSnapshots)
	}
	for _, field := range []string{spec.FieldNodeMemory, spec.FieldClusterMode} {
		if slices.Contains(c.Inherit, field) {
			open = append(open, field)
		}
	}
	if c.Standby { // its source is known once the mirror has arrived
		c.Inherit = append(open, inheritedEndpoint(c)...)
		return nil
	}
	c.Inherit = nil
	source, _, err := a.sourceOf(r.Context(), c)
	if err != nil {
		return err
	}
	founding, err := a.store.Founding(r.Context())
	if err != nil {
		return err
	}
	h := spec.Heritage{DefaultsVersion: cmp.Or(c.DefaultsVersion, a.access.DefaultsVersion, founding.DefaultsVersion)}
	if h.EncryptSnapshots = h.DefaultsVersion >= spec.DefaultsV2; source != nil {
		h = source.Heritage()
	}
	c.Take(h, open)
	return nil
}

// sourceOf returns the cluster whose data c begins with, or nil, and the parameters that its snapshot has recorded.
// The store reports a source that does not exist.
func (a *API) sourceOf(ctx context.Context, c *spec.Cluster) (*spec.Cluster, map[string]string, error) {
	name := c.RestoreFrom
	if spec.CheckSnapshotName(c.SnapshotName) == nil {
		s, err := a.store.Snapshots.Get(ctx, c.SnapshotName)
		if err != nil {
			return nil, nil, unlessNotFound(err)
		}
		var status spec.SnapshotStatus
		if err := json.Unmarshal(s.Status, &status); err != nil && len(s.Status) > 0 {
			return nil, nil, fmt.Errorf("status of snapshot %s: %w", c.SnapshotName, err)
		}
		if status.ClusterConfiguration != nil {
			return status.ClusterConfiguration, status.Parameters, nil
		}
		name = s.Spec.ClusterName // the snapshot has not begun yet
	}
	if spec.CheckName(name) != nil {
		return nil, nil, nil
	}
	source, err := a.store.Clusters.Get(ctx, name)
	if err != nil {
		return nil, nil, unlessNotFound(err)
	}
	return &source.Spec, nil, nil
}

func unlessNotFound(err error) error {
	if errors.Is(err, store.ErrNotFound) {
		return nil
	}
	return err
}
