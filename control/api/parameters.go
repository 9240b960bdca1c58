package api

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/spec"
)

// settleParameters refuses a cluster's parameters if they would keep a node from starting. was is nil for a new cluster.
func (a *API) settleParameters(r *request, was, c *spec.Cluster) error {
	if err := checkPatchedParameters(r, was, c); err != nil {
		return err
	}
	for name, value := range c.Parameters {
		if spec.CheckClusterParameter(name, value) != nil {
			return nil // the store reports that
		}
	}
	sameGroup := was != nil && was.ParameterGroupName == c.ParameterGroupName
	if sameGroup && r.keepsStartLimits(was.Parameters, c.Parameters) {
		return nil
	}
	next := *c
	next.Default()
	if len(next.Validate()) > 0 {
		return nil
	}
	if was != nil {
		ctx, cancel := context.WithTimeout(r.Context(), requestTimeout/6)
		defer cancel()
		if err := a.checkDatabases(ctx, r, was, &next); err != nil {
			return err
		}
	}
	return a.checkLogSizes(r, cmp.Or(was, &next), &next)
}

func sameEntry(a, b map[string]string, name string) bool {
	x, inA := a[name]
	y, inB := b[name]
	return x == y && inA == inB
}

// keepsStartLimits reports whether an update neither changes nor names a parameter whose valid values can keep a node
// from starting.
func (r *request) keepsStartLimits(a, b map[string]string) bool {
	return !slices.ContainsFunc([]string{"head-limit", "segment-size", databasesParameter}, func(name string) bool {
		return !sameEntry(a, b, name) || slices.Contains(r.patchedParameters(), name)
	})
}

// checkPatchedParameters refuses the removal of a misspelled name, which would leave the spec as it is.
func checkPatchedParameters(r *request, was, c *spec.Cluster) error {
	for _, name := range r.patchedParameters() {
		if err := spec.CheckClusterParameterName(name); err != nil && was != nil && sameEntry(was.Parameters, c.Parameters, name) {
			return spec.Problems{{Path: "parameters." + name, Message: err.Error()}}
		}
	}
	return nil
}

// checkGroupChange compares a group's new parameters with the other settings of its clusters.
func (a *API) checkGroupChange(r *request, was, g *spec.ParameterGroup) (spec.ParameterGroup, error) {
	if g.Default(); was == nil || r.keepsStartLimits(was.Parameters, g.Parameters) || len(g.Validate()) > 0 {
		return *g, nil
	}
	ctx, cancel := context.WithTimeout(r.Context(), requestTimeout/6)
	defer cancel()
	all, err := a.store.Clusters.All(r.Context())
	for _, c := range all {
		if err == nil && c.Spec.ParameterGroupName == g.Name && c.Deleting == nil {
			err = cmp.Or(a.checkLogSizes(r, &c.Spec, g), a.checkDatabases(ctx, r, &c.Spec, g))
		}
	}
	return *g, err
}

// checkLogSizes requires that a cluster's nodes can start on every host after a change, as settingsOf takes it.
func (a *API) checkLogSizes(r *request, c *spec.Cluster, changed any) error {
	_, after, _, err := a.inEffect(r, c, changed)
	if err != nil {
		return unlessNotFound(err) // the store reports a reference to nothing
	}
	hosts, err := a.hosts.Hosts(r.Context())
	if err != nil {
		return err
	}
	if len(hosts) == 0 {
		hosts = []fleet.Host{{}}
	}
	for _, h := range hosts {
		if err := spec.CheckHeadLimit(spec.Overlay(h.NodeConfig, h.NodeSettings, after.Parameters())); err != nil {
			return spec.Problems{{Path: "parameters.head-limit", Message: fmt.Sprintf("%v, so the nodes of cluster %s could not start", err, c.Name)}}
		}
	}
	return nil
}
