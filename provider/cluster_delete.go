package provider

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"

	"github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
)

// deletion is the request that deletes the cluster.
func (m *clusterModel) deletion() wire.DeleteCluster {
	d := wire.DeleteCluster{FinalSnapshotName: m.FinalSnapshotName.ValueString(), SkipFinalSnapshot: m.SkipFinalSnapshot.ValueBool()}
	d.DefaultFinalSnapshot = d.FinalSnapshotName == "" && !d.SkipFinalSnapshot
	return d
}

// planDelete tells what a deletion does.
func (r *clusterResource) planDelete(ctx context.Context, state *clusterModel, diags *diag.Diagnostics) {
	name, d := state.Name.ValueString(), state.deletion()
	switch {
	case state.Status.ValueString() == string(spec.Deleting):
	case refuseProtected(state, "delete", diags):
	case d.SkipFinalSnapshot:
		diags.AddAttributeWarning(path.Root("skip_final_snapshot"), "The data will be deleted",
			fmt.Sprintf("Cluster %s will be deleted without a final snapshot, because its state has skip_final_snapshot. Its manual snapshots are kept.", name))
	case d.DefaultFinalSnapshot:
		diags.AddAttributeWarning(path.Root("final_snapshot_name"), "Cluster "+name+" will be deleted",
			r.describeDeletion(ctx, name, d)+" For a snapshot that does not expire, set final_snapshot_name and apply that first.")
	default:
		diags.AddAttributeWarning(path.Root("final_snapshot_name"), "The point-in-time history will be deleted",
			fmt.Sprintf("Snapshot %s will keep the data of cluster %s, but its point-in-time history and scheduled snapshots are deleted. This cannot be undone.", d.FinalSnapshotName, name))
		r.checkFinal(ctx, d.FinalSnapshotName, diags)
	}
}

// describeDeletion asks the control plane, because only that knows whether the cluster gets a final snapshot.
func (r *clusterResource) describeDeletion(ctx context.Context, name string, d wire.DeleteCluster) string {
	const unknown = "Whether a final snapshot will keep its data could not be checked."
	if r.session == nil {
		return unknown
	}
	plan, err := r.Clusters.PlanDeleteWith(ctx, name, d)
	if err != nil {
		return unknown + " " + sentence(err.Error())
	}
	var effects []string
	for _, e := range plan.Effects {
		effects = append(effects, e.String())
	}
	return strings.Join(effects, " ")
}

// checkFinal reports a final snapshot that cannot be made since there is one of the name.
func (r *clusterResource) checkFinal(ctx context.Context, final string, diags *diag.Diagnostics) {
	if r.session == nil {
		return // the provider's configuration is not known yet
	}
	_, err := r.Snapshots.Get(ctx, final)
	var gone *client.NotFoundError
	switch {
	case err == nil:
		diags.AddAttributeError(path.Root("final_snapshot_name"), "The final snapshot already exists",
			fmt.Sprintf("Snapshot %s exists and will not be overwritten. Set another final_snapshot_name and apply that first, or delete the snapshot with `redoubt snapshot delete %[1]s`.", final))
	case !errors.As(err, &gone):
		attributes{}.errored(diags, "The final snapshot could not be checked", err)
	}
}

// Delete implements resource.Resource.
func (r *clusterResource) Delete(ctx context.Context, req resource.DeleteRequest, resp *resource.DeleteResponse) {
	ctx = withWarnings(ctx, &resp.Diagnostics)
	var state clusterModel
	resp.Diagnostics.Append(req.State.Get(ctx, &state)...)
	timeout, d := state.Timeouts.Delete(ctx, clusterTimeout)
	resp.Diagnostics.Append(d...)
	if resp.Diagnostics.HasError() || !r.there(&resp.Diagnostics) {
		return
	}
	name := state.ID.ValueString()
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	request := state.deletion()
	var final string // the snapshot that the deletion waits for
	err := r.remote().remove(ctx, name, func(ctx context.Context) (*wire.Resource[spec.Cluster], error) {
		now, err := r.Clusters.Get(ctx, name)
		if err != nil {
			return nil, err
		}
		request.Generation = state.plannedGeneration(now)
		gone, err := r.Clusters.DeleteWith(ctx, name, request)
		if err == nil && gone.Deleting != nil {
			final = gone.Deleting.FinalSnapshotName
		}
		return gone, err
	})
	attributes{}.errored(&resp.Diagnostics, "Cluster "+name+" was not deleted", err)
	if final != "" {
		r.reportFinalSnapshot(ctx, name, final, err == nil, &resp.Diagnostics)
	}
}

// reportFinalSnapshot says how to undo a deletion, or how to continue one that lacks its snapshot.
func (r *clusterResource) reportFinalSnapshot(ctx context.Context, cluster, name string, deleted bool, diags *diag.Diagnostics) {
	ctx, cancel := sending(ctx) // the deletion may have used up its time
	defer cancel()
	s, err := r.Snapshots.Get(ctx, name)
	if err != nil || s.Deleting != nil {
		return // the cluster never had data, or the deletion's own error says that the control plane is unavailable
	}
	var status spec.SnapshotStatus
	_ = json.Unmarshal(s.Status, &status) // a new snapshot has none
	switch {
	case deleted && s.Spec.Temporary:
		diags.AddWarning("A final snapshot keeps the data of cluster "+cluster, fmt.Sprintf(
			"Snapshot %s is kept for %d days. To restore it, create a cluster with snapshot_name = %[1]q, and with the same kms_key_arn, if any.", name, spec.TemporaryDays))
	case !deleted && status.Status != spec.Available:
		// A cluster that is being deleted accepts no update, so skip_final_snapshot cannot reach its state anymore.
		diags.AddWarning("The data of cluster "+cluster+" is kept until its final snapshot exists", fmt.Sprintf(
			"`redoubt cluster show %s` says what snapshot %s waits for. Fix that, and apply again. "+
				"If you do not need the data, first run `redoubt cluster delete %[1]s --skip-final-snapshot --wait`.", cluster, name))
	}
}
