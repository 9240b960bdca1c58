package provider

import (
	"fmt"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"

	"github.com/redoubtdb/redoubt/control/spec"
)

// protectionAttribute has no default, which would clear a protection that was set outside Terraform.
func protectionAttribute() schema.Attribute {
	return schema.BoolAttribute{Optional: true, Computed: true,
		MarkdownDescription: "Whether the control plane refuses to delete the cluster, for any client. That also prevents a replacement. " +
			"Apply `false` before you plan either. Default false. Removing the argument keeps the current value."}
}

// refuseProtected fails a plan that the control plane would refuse, before its apply can destroy other resources.
func refuseProtected(state *clusterModel, verb string, diags *diag.Diagnostics) bool {
	if !state.DeletionProtection.ValueBool() {
		return false
	}
	diags.AddAttributeError(path.Root("deletion_protection"), "The cluster has deletion protection", fmt.Sprintf(
		"This plan would %s cluster %s. To allow that, first apply deletion_protection = false without this change, "+
			"or run `redoubt cluster update %[2]s --deletion-protection=false`.", verb, state.Name.ValueString()))
	return true
}

// explicitProtection spells out a protection that is off, because an update that omits the field keeps it on.
func explicitProtection(c spec.Cluster) spec.Cluster {
	c.DeletionProtection = new(c.Protected())
	return c
}
