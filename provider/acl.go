package provider

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
)

// aclResource is redoubt_acl.
type aclResource struct {
	record[spec.ACL, aclModel, *aclModel]
}

func newACL(c connection) *aclResource {
	return &aclResource{record[spec.ACL, aclModel, *aclModel]{
		connection: c, kind: wire.ACLs, what: "ACL",
		all: func(c *client.Client) *client.Resources[spec.ACL, spec.ACL] { return c.ACLs },
	}}
}

type aclModel struct {
	names
	UserNames types.Set `tfsdk:"user_names"`
	Tags      types.Map `tfsdk:"tags"`
	TagsAll   types.Map `tfsdk:"tags_all"`
}

// Metadata implements resource.Resource.
func (r *aclResource) Metadata(_ context.Context, _ resource.MetadataRequest, resp *resource.MetadataResponse) {
	resp.TypeName = "redoubt_acl"
}

// Schema implements resource.Resource.
func (r *aclResource) Schema(_ context.Context, _ resource.SchemaRequest, resp *resource.SchemaResponse) {
	attributes := nameAttributes("ACL")
	attributes["user_names"] = schema.SetAttribute{Optional: true, ElementType: types.StringType,
		MarkdownDescription: "Names of the users in the ACL. Unless it contains the user `default`, all clients must authenticate."}
	attributes["tags"] = schema.MapAttribute{Optional: true, ElementType: types.StringType, MarkdownDescription: "Tags."}
	attributes["tags_all"] = tagsAll
	resp.Schema = schema.Schema{
		MarkdownDescription: "An access control list (ACL): the users that may log in to the clusters that use it. Changes reach every node of those clusters within a second.",
		Attributes:          attributes,
	}
}

func (m *aclModel) spec() (spec.ACL, spec.Problems, attributes) {
	r := newReader()
	name, field := plannedName(r, m.Name, m.NamePrefix)
	a := spec.ACL{Name: name, UserNames: r.texts("user_names", m.UserNames), Tags: r.tags(m.Tags, m.TagsAll)}
	a.Default()
	return a, r.judge(a.Validate()), attributes{
		renamed: map[string]path.Path{"name": path.Root(field)},
		sets:    map[string][]string{"user_names": a.UserNames},
		maps:    map[string]bool{"tags": true},
	}
}

func (m *aclModel) fill(ctx context.Context, r *wire.Resource[spec.ACL], diags *diag.Diagnostics) {
	m.names.fill(r.Spec.Name)
	m.UserNames = setValue(ctx, r.Spec.UserNames, m.UserNames, diags)
	fillTags(ctx, r.Spec.Tags, &m.Tags, &m.TagsAll, diags)
}
