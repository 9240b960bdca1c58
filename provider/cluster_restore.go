package provider

import (
	"context"
	"errors"

	"github.com/hashicorp/terraform-plugin-framework-validators/int64validator"
	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
)

// restoreModel is the past of another cluster that a new one begins with. The state keeps the
// arguments as they are written, so that a relative moment is no change in the next plan.
type restoreModel struct {
	RestoreFrom  types.String `tfsdk:"restore_from"`
	RestoreAt    types.String `tfsdk:"restore_at"`
	RestoreAtSeq types.Int64  `tfsdk:"restore_at_seq"`
	RestoredTo   types.String `tfsdk:"restored_to"`
}

func restoreAttributes() map[string]schema.Attribute {
	return map[string]schema.Attribute{
		"restore_from": schema.StringAttribute{Validators: notEmpty, Optional: true,
			MarkdownDescription: "Source cluster for point-in-time recovery: the new cluster starts with its data as of `restore_at`. The source is not " +
				"affected. Without `kms_key_arn`, the new cluster inherits the source's encryption. Removing the `restore_` arguments later " +
				"has no effect; changing them replaces the cluster."},
		"restore_at": schema.StringAttribute{Validators: notEmpty, Optional: true,
			MarkdownDescription: "The time to restore to: absolute, such as `2026-12-18T14:31:59Z`, or relative to the cluster's creation, such as `-10m`. " +
				"Default: the time of creation."},
		"restore_at_seq": schema.Int64Attribute{Optional: true, Validators: []validator.Int64{int64validator.AtLeast(1)},
			MarkdownDescription: "Instead of `restore_at`: the sequence number of the last log entry to restore. Rejected for a sharded source."},
		"restored_to": schema.StringAttribute{Computed: true, MarkdownDescription: "The UTC time that `restore_at` resolved to."},
	}
}

func (m *restoreModel) readRestore(r *reader, c *spec.Cluster) {
	c.RestoreFrom, c.RestoreAt = r.text("restore_from", m.RestoreFrom), r.text("restore_at", m.RestoreAt)
	c.RestoreAtSeq = m.RestoreAtSeq.ValueInt64()
}

func (m *restoreModel) fillRestore(c *spec.Cluster, imported bool) {
	m.RestoredTo = textOrNull(c.RestoreAt)
	if imported {
		m.RestoreFrom, m.RestoreAt = textOrNull(c.RestoreFrom), m.RestoredTo
		if c.RestoreAtSeq != 0 {
			m.RestoreAtSeq = types.Int64Value(c.RestoreAtSeq)
		}
	}
}

// restoredAnew are the arguments that ask for another past than the cluster began with.
func restoredAnew(state, plan *restoreModel) (paths path.Paths) {
	add := func(name string, was, is attr.Value) {
		if !is.IsNull() && !is.Equal(was) {
			paths = append(paths, path.Root(name))
		}
	}
	add("restore_from", state.RestoreFrom, plan.RestoreFrom)
	add("restore_at_seq", state.RestoreAtSeq, plan.RestoreAtSeq)
	if !plan.RestoreAt.Equal(state.RestoredTo) {
		add("restore_at", state.RestoreAt, plan.RestoreAt)
	}
	return paths
}

// checkSource asks whether a new cluster can begin with what is planned. Terraform plans the second
// half of a replacement as new too, so nothing is deleted for a cluster that cannot be made.
func (r *clusterResource) checkSource(ctx context.Context, c *spec.Cluster, at attributes, diags *diag.Diagnostics) {
	if r.session == nil || c.RestoreFrom == "" && len(c.SnapshotURIs) == 0 {
		return
	}
	found, err := r.Clusters.CheckSource(ctx, c.Name, wire.Source{
		SnapshotURIs: c.SnapshotURIs, AllowIncomplete: c.AllowIncomplete,
		RestoreFrom: c.RestoreFrom, RestoreAt: c.RestoreAt, RestoreAtSeq: c.RestoreAtSeq,
	})
	var invalid *client.InvalidError
	switch {
	case errors.As(err, &invalid):
		at.problems(diags, "Invalid source for the cluster's data", invalid.Fields)
	case err != nil:
		diags.AddWarning("The source of the cluster's data could not be checked", sentence(err.Error()))
	default:
		for _, p := range found.Missing {
			diags.AddAttributeWarning(at.at(p.Path), "The source of the cluster's data does not exist yet", sentence(p.Message)+" The apply will fail unless it creates the source first.")
		}
	}
}
