package api

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/control/reconcile"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/store"
)

const plainForOldClient = "the cluster's snapshots are not encrypted, because this client is too old to ask for the default: " +
	"set encrypt_snapshots to encrypt them"

// omitsFalse reports whether the request is from a released provider or command line that leaves out encrypt_snapshots
// when it is false. Later ones always send the field, as null for the default.
func (r *request) omitsFalse() bool {
	product, _, _ := strings.Cut(r.UserAgent(), "/")
	return r.given[spec.FieldEncryptSnapshots] == nil && (product == "terraform-provider-redoubt" || product == "redoubt")
}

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
		if err := a.giveDefaults(r, c); err != nil {
			return err
		}
		was = new(spec.Cluster)
	} else {
		c.DefaultsVersion, c.Inherit = cmp.Or(c.DefaultsVersion, was.DefaultsVersion), was.Inherit
		if was.DefaultsVersion >= spec.DefaultsV2 && !r.given.has(spec.FieldEncryptSnapshots) && !r.omitsFalse() {
			c.EncryptSnapshots = was.EncryptSnapshots // the body that has created a cluster must not end its encryption
		}
		encryptSnapshotsWithFirstKey(r, was, c)
	}
	if c.DefaultsVersion == was.DefaultsVersion && len(c.Inherit) == len(was.Inherit) {
		return nil
	}
	old, err := reconcile.TooOldForDefaults(r.Context(), a.etcd)
	if err != nil || len(old) == 0 {
		return err
	}
	if c.DefaultsVersion == was.DefaultsVersion {
		c.Inherit = nil // the standby is created as those control planes would create it
		return nil
	}
	return wrongPhase("some control planes are too old for defaults_version: first upgrade " + strings.Join(old, ", "))
}

// encryptSnapshotsWithFirstKey gives a cluster that gets its first key the default of one that is created with a key.
func encryptSnapshotsWithFirstKey(r *request, was, c *spec.Cluster) {
	if !c.FirstKeyEncryptsSnapshots(was) || r.given.has(spec.FieldEncryptSnapshots) {
		return
	}
	// A released provider has planned false. A PATCH of any version omits only what the user has left open.
	if r.Method == http.MethodPut && r.omitsFalse() {
		r.warn(plainForOldClient)
		return
	}
	c.EncryptSnapshots = true
}

// giveDefaults fills in what a new cluster's request has left open: from its source if it has one, and otherwise from
// the installation.
func (a *API) giveDefaults(r *request, c *spec.Cluster) error {
	var open []string
	if c.DefaultsVersion == 0 {
		open = append(open, spec.FieldDefaultsVersion)
	}
	if !r.given.has(spec.FieldEncryptSnapshots) && !r.omitsFalse() {
		open = append(open, spec.FieldEncryptSnapshots)
	}
	for _, field := range []string{spec.FieldNodeMemory, spec.FieldClusterMode} {
		if slices.Contains(c.Inherit, field) {
			open = append(open, field)
		}
	}
	if c.Standby { // its source is known once the mirror has arrived
		endpoint, err := a.inheritedEndpoint(r, c)
		c.Inherit = append(open, endpoint...)
		return err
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
	if c.Take(h, open); r.omitsFalse() && h.EncryptSnapshots && c.KMSKeyARN != "" && !c.EncryptSnapshots {
		r.warn(plainForOldClient)
	}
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
