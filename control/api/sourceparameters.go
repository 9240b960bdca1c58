package api

import (
	"context"
	"fmt"

	"github.com/redoubtdb/redoubt/control/spec"
)

// inheritParameters gives a new cluster the parameters of its source, unless the request has its own. Those stay exactly
// as they were sent, because Terraform expects to read them back.
func (a *API) inheritParameters(r *request, c *spec.Cluster) error {
	if c.Drill || c.Standby { // these keep following their source
		return nil
	}
	cluster, recorded, err := a.sourceOf(r.Context(), c)
	if err != nil {
		return err
	}
	if cluster == nil {
		return nil
	}
	source := spec.ParameterSource{Cluster: cluster, Recorded: recorded, Group: func(name string) (map[string]string, error) {
		return a.groupSettings(r.Context(), name)
	}}
	inherited, err := source.Inherited(c.ParameterGroupName)
	if err != nil {
		return err
	}
	if !r.given.has("parameters") {
		c.Parameters = inherited
		return nil
	}

	dialect := inherited[spec.ModuleDialect]
	if dialect != "" && c.Parameters[spec.ModuleDialect] == "" {
		r.warn(fmt.Sprintf("cluster %s had %s %s, which the given parameters omit: to keep it, add it to them", cluster.Name, spec.ModuleDialect, dialect))
	}
	return nil
}

// groupSettings returns none for a parameter group that does not exist.
func (a *API) groupSettings(ctx context.Context, name string) (map[string]string, error) {
	if spec.CheckName(name) != nil {
		return nil, nil
	}
	group, err := a.store.ParameterGroups.Get(ctx, name)
	if err != nil {
		return nil, unlessNotFound(err)
	}
	return group.Spec.Settings(), nil
}
