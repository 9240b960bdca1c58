package provider

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-log/tflog"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
)

// replacingKey marks a replacement that planReplace has checked. Terraform passes it on to the plan of the new cluster.
const replacingKey = "replacing"

// checkTainted applies prevent_data_loss to a cluster whose creation failed and that became available later.
// Terraform replaces such a cluster without showing its state to the provider, so the control plane is asked.
func (r *clusterResource) checkTainted(ctx context.Context, plan *clusterModel, p private, diags *diag.Diagnostics) {
	checked, d := p.GetKey(ctx, replacingKey)
	diags.Append(d...)
	if len(checked) > 0 {
		diags.Append(p.SetKey(ctx, replacingKey, nil)...)
		return
	}
	if r.session == nil || plan.Name.IsUnknown() || !plan.PreventDataLoss.IsUnknown() && !plan.PreventDataLoss.ValueBool() {
		return
	}
	name := plan.Name.ValueString()
	switch survived, err := r.survivedFailedCreation(ctx, name); {
	case err != nil && !isGone(err): // the refresh of a tainted cluster would have failed too
		tflog.Warn(ctx, "cannot check for an existing cluster", map[string]any{"cluster": name, "error": err.Error()})
	case survived:
		diags.AddAttributeError(path.Root("prevent_data_loss"), "The cluster's data would be lost", fmt.Sprintf(
			"The creation of cluster %s failed, but it has become available since and may hold data. To keep it, run `terraform untaint` "+
				"on this resource, or import it if it is not in the state. Or set prevent_data_loss = false if the data may be lost.", name))
	}
}

func (r *clusterResource) survivedFailedCreation(ctx context.Context, name string) (bool, error) {
	now, err := r.Clusters.Get(ctx, name)
	if err != nil || now.Deleting != nil || reportedStatus(now).ObservedVersion == 0 {
		return false, err
	}
	ops, err := r.Operations(ctx, r.remote().ref(name), lookBack)
	return slices.ContainsFunc(ops, func(op wire.Operation) bool {
		return (op.Kind == wire.OpCreate || op.Kind == wire.OpRestore) && op.State == wire.Failed && !op.Started.Before(now.Created)
	}), err
}

// warnOfAdoption reports a new cluster that did not start empty, or with its configured source.
func warnOfAdoption(now *wire.Resource[spec.Cluster], diags *diag.Diagnostics) {
	if reportedStatus(now).DataOrigin == spec.DataAdopted {
		diags.AddWarning("Cluster "+now.Spec.Name+" continues with existing data",
			"Data existed under this name, for example after `redoubt recover`. Nothing was loaded from snapshot_name, snapshot_uris or restore_from.")
	}
}

func reportedStatus(c *wire.Resource[spec.Cluster]) (status spec.ClusterStatus) {
	_ = json.Unmarshal(c.Status, &status) // a new cluster has none
	return status
}
