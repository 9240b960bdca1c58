package provider

import (
	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/types"
)

// parametersAttribute has no default, which would remove the parameters that were set outside Terraform.
func parametersAttribute() schema.Attribute {
	return schema.MapAttribute{Optional: true, Computed: true, ElementType: types.StringType,
		MarkdownDescription: "Parameters of this cluster, which override its group's. They can also be tuning, such as `segment-age`. " +
			"A startup parameter restarts the nodes one at a time. Removing the argument keeps the current parameters, and `{}` removes them. " +
			"Default with `snapshot_name` or `restore_from`: the source's parameters, including those of its group unless you set `parameter_group_name`."}
}

// hasSourceCluster reports whether a new cluster begins with the data of another, whose parameters it can inherit.
func (m *clusterModel) hasSourceCluster() bool {
	return !m.SnapshotName.IsNull() || !m.RestoreFrom.IsNull()
}

// overridesValue keeps the null entries of before, which stand for parameters that are not set.
func overridesValue(parameters map[string]string, before types.Map) types.Map {
	if len(parameters) == 0 && (before.IsNull() || before.IsUnknown()) {
		return types.MapNull(types.StringType)
	}
	all := map[string]attr.Value{}
	for name, value := range before.Elements() {
		if value.IsNull() {
			all[name] = value
		}
	}
	for name, value := range parameters {
		all[name] = types.StringValue(value)
	}
	return types.MapValueMust(types.StringType, all)
}
