package provider

import (
	"context"
	"fmt"

	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema/boolplanmodifier"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema/int64planmodifier"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema/planmodifier"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema/stringplanmodifier"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"github.com/redoubtdb/redoubt/control/spec"
)

// clusterKeys are the arguments about a cluster's keys. Each stays when it is left out: a
// configuration that says nothing of them takes no protection away.
func clusterKeys() map[string]schema.Attribute {
	return map[string]schema.Attribute{
		"kms_key_arn": schema.StringAttribute{Validators: notEmpty, Optional: true, Computed: true,
			MarkdownDescription: "Master key for encrypting the log: the ARN of an AWS KMS key, or `file:PATH` of a key file on every host and control plane. " +
				"It can be added later and changed in place. Removing the argument keeps the current key. Default: the control plane's " +
				"`--default-kms-key-arn`, or none.",
			PlanModifiers: []planmodifier.String{stringplanmodifier.UseStateForUnknown()}},
		"encrypt_snapshots": schema.BoolAttribute{Optional: true, Computed: true,
			MarkdownDescription: "Whether to encrypt snapshots with `kms_key_arn` too, for an untrusted bucket. They are then no longer plain RDB files. " +
				"Default for a cluster with a key: that of its source, or else true if the installation's defaults are version 2. Adding a key to a cluster of that version also turns it on. Removing the argument keeps the current value.",
			PlanModifiers: []planmodifier.Bool{boolplanmodifier.UseStateForUnknown()}},
		"ca_generation": schema.Int64Attribute{Optional: true, Computed: true,
			MarkdownDescription: "Increase this number to rotate the cluster's certificate authority. After the apply, `ca_certificate` contains both the old " +
				"and the new CA; distribute it to clients within the control plane's `--ca-overlap`. It cannot decrease. Default: 0. Removing " +
				"the argument keeps the current value.",
			PlanModifiers: []planmodifier.Int64{int64planmodifier.UseStateForUnknown()}},
	}
}

func (m *clusterModel) readKeys(r *reader, c *spec.Cluster) {
	c.KMSKeyARN = r.text("kms_key_arn", m.KMSKeyARN)
	c.EncryptSnapshots = r.truth("encrypt_snapshots", m.EncryptSnapshots, false)
	c.CAGeneration = r.number("ca_generation", m.CAGeneration, 0)
	if c.KMSKeyARN == "" {
		r.unknown["encrypt_snapshots"] = true // whether there is a key for it, the control plane knows
	}
}

// planFirstKey leaves encrypt_snapshots open for a cluster that gets its first key, because the default depends on
// the cluster's defaults version, which is not in the state.
func planFirstKey(state, plan, config *clusterModel) {
	if state.KMSKeyARN.IsNull() && !config.KMSKeyARN.IsNull() && config.EncryptSnapshots.IsNull() {
		plan.EncryptSnapshots = types.BoolUnknown()
	}
}

// settleFirstKey decides what planFirstKey has left open. The API cannot, because an update always sends the field.
func (r *clusterResource) settleFirstKey(ctx context.Context, plan *clusterModel, base, mine *spec.Cluster) error {
	if !plan.EncryptSnapshots.IsUnknown() {
		return nil
	}
	now, err := r.Clusters.Get(ctx, base.Name)
	if err != nil {
		return err
	}
	next := now.Spec
	next.KMSKeyARN = mine.KMSKeyARN
	mine.EncryptSnapshots = base.EncryptSnapshots || next.FirstKeyEncryptsSnapshots(base)
	return nil
}

// authorityGoesBack reports a ca_generation below that which the cluster has.
func authorityGoesBack(state, plan *clusterModel) spec.Problems {
	was := state.CAGeneration.ValueInt64()
	if plan.CAGeneration.IsUnknown() || plan.CAGeneration.ValueInt64() >= was {
		return nil
	}
	return spec.Problems{{Path: "ca_generation", Message: fmt.Sprintf("cannot decrease: the cluster is at %d, so use that value or omit the argument", was)}}
}
