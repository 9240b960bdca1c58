package provider

import (
	"context"
	"maps"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/tfsdk"
	"github.com/hashicorp/terraform-plugin-framework/types"
)

// tagsAll holds the tags that the control plane has; the argument tags holds the resource's own.
var tagsAll = schema.MapAttribute{Computed: true, ElementType: types.StringType,
	MarkdownDescription: "`tags` merged with the provider's `default_tags`."}

// defaultTags are those of the provider's block default_tags.
func (m *providerModel) defaultTags() types.Map {
	if m.DefaultTags.IsUnknown() {
		return types.MapUnknown(types.StringType)
	}
	if tags, ok := m.DefaultTags.Attributes()["tags"].(types.Map); ok {
		return mergeTags(tags)
	}
	return mergeTags()
}

// mergeTags puts later ones over earlier ones. It is not known while any part is not.
func mergeTags(layers ...types.Map) types.Map {
	r, all := newReader(), map[string]attr.Value{}
	for _, layer := range layers {
		for k, v := range r.mapping("tags", layer) {
			all[k] = types.StringValue(v)
		}
	}
	if r.unknown["tags"] {
		return types.MapUnknown(types.StringType)
	}
	return types.MapValueMust(types.StringType, all)
}

// planTags sets tags_all. Terraform plans again before it applies, when all is known.
func (c *connection) planTags(ctx context.Context, plan *tfsdk.Plan, diags *diag.Diagnostics) {
	all := types.MapUnknown(types.StringType)
	if c.session != nil {
		var own types.Map
		diags.Append(plan.GetAttribute(ctx, path.Root("tags"), &own)...)
		all = mergeTags(c.defaultTags, own)
	}
	diags.Append(plan.SetAttribute(ctx, path.Root("tags_all"), all)...)
}

// tags reads those that are asked for. Configurations and states of older providers have no tags_all.
func (r *reader) tags(own, all types.Map) map[string]string {
	if all.IsNull() || all.IsUnknown() {
		return r.mapping("tags", own)
	}
	return r.mapping("tags", all)
}

// fillTags sets tags and tags_all to what the control plane has. A tag that was only in the latter
// came from default_tags, and stays out of the former.
func fillTags(ctx context.Context, there map[string]string, own, all *types.Map, diags *diag.Diagnostics) {
	wasOwn, was := own.Elements(), all.Elements()
	mine := maps.Clone(there)
	maps.DeleteFunc(mine, func(k, v string) bool { return wasOwn[k] == nil && types.StringValue(v).Equal(was[k]) })
	*own = tagsValue(ctx, mine, *own, diags)
	*all = tagsValue(ctx, there, mergeTags(), diags)
}
