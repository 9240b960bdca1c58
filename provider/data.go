package provider

import (
	"context"
	"fmt"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/datasource"
	"github.com/hashicorp/terraform-plugin-framework/datasource/schema"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	resourceschema "github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/types"
)

// The data sources have the attributes of the resources of the same name, with the
// same descriptions, but for those that only say how to make or to delete one.
type (
	clusterData  struct{ dataConnection }
	userData     struct{ dataConnection }
	aclData      struct{ dataConnection }
	groupData    struct{ dataConnection }
	snapshotData struct{ dataConnection }
)

// Metadata implements datasource.DataSource.
func (d *clusterData) Metadata(_ context.Context, _ datasource.MetadataRequest, resp *datasource.MetadataResponse) {
	resp.TypeName = "redoubt_cluster"
}

// Metadata implements datasource.DataSource.
func (d *userData) Metadata(_ context.Context, _ datasource.MetadataRequest, resp *datasource.MetadataResponse) {
	resp.TypeName = "redoubt_user"
}

// Metadata implements datasource.DataSource.
func (d *aclData) Metadata(_ context.Context, _ datasource.MetadataRequest, resp *datasource.MetadataResponse) {
	resp.TypeName = "redoubt_acl"
}

// Metadata implements datasource.DataSource.
func (d *groupData) Metadata(_ context.Context, _ datasource.MetadataRequest, resp *datasource.MetadataResponse) {
	resp.TypeName = "redoubt_parameter_group"
}

// Metadata implements datasource.DataSource.
func (d *snapshotData) Metadata(_ context.Context, _ datasource.MetadataRequest, resp *datasource.MetadataResponse) {
	resp.TypeName = "redoubt_snapshot"
}

// Schema implements datasource.DataSource.
func (d *clusterData) Schema(ctx context.Context, _ datasource.SchemaRequest, resp *datasource.SchemaResponse) {
	resp.Schema = looking(ctx, &clusterResource{}, "Reads an existing cluster.", "name",
		"name_prefix", "snapshot_name", "snapshot_uris", "skip_unsupported", "skip_unsupported_indexes", "allow_incomplete",
		"final_snapshot_name", "skip_final_snapshot", "prevent_data_loss", "standby")
	for _, arguments := range []map[string]resourceschema.Attribute{restoreAttributes(), memoryDBArguments()} {
		for name := range arguments {
			delete(resp.Schema.Attributes, name)
		}
	}
	resp.Schema.Attributes["network_type"] = schema.StringAttribute{Computed: true,
		MarkdownDescription: "`ipv4` or `ipv6` if the addresses of all nodes have that version, otherwise null."}
	resp.Schema.Attributes["ip_discovery"] = schema.StringAttribute{Computed: true, MarkdownDescription: "Same as `network_type`."}
	resp.Schema.Attributes["restorable_from"] = schema.StringAttribute{Computed: true,
		MarkdownDescription: "The earliest `restore_at` for a restore from this cluster. The `log-retention` parameter sets the minimum window."}
}

// Schema implements datasource.DataSource.
func (d *userData) Schema(ctx context.Context, _ datasource.SchemaRequest, resp *datasource.SchemaResponse) {
	resp.Schema = looking(ctx, &userResource{}, "Reads an existing user.", "user_name")
	resp.Schema.Attributes["status"] = schema.StringAttribute{Computed: true,
		MarkdownDescription: accessStatus.MarkdownDescription + " `unreadable` while a node cannot parse the access string."}
	resp.Schema.Attributes["authentication_mode"] = schema.ListNestedAttribute{Computed: true, MarkdownDescription: "How the user authenticates, as a list with one element.",
		NestedObject: schema.NestedAttributeObject{Attributes: map[string]schema.Attribute{
			"type":           schema.StringAttribute{Computed: true, MarkdownDescription: "`password` or `no-password-required`."},
			"password_count": schema.Int64Attribute{Computed: true, MarkdownDescription: "Number of passwords that the user has."},
		}}}
}

// Schema implements datasource.DataSource.
func (d *aclData) Schema(ctx context.Context, _ datasource.SchemaRequest, resp *datasource.SchemaResponse) {
	resp.Schema = looking(ctx, newACL(connection{}), "Reads an existing ACL.", "name", "name_prefix")
	resp.Schema.Attributes["status"] = accessStatus
}

// Schema implements datasource.DataSource.
func (d *groupData) Schema(ctx context.Context, _ datasource.SchemaRequest, resp *datasource.SchemaResponse) {
	resp.Schema = looking(ctx, newGroup(connection{}), "Reads an existing parameter group.", "name", "name_prefix")
	resp.Schema.Attributes["status"] = accessStatus
	resp.Schema.Attributes["parameter"] = schema.SetNestedAttribute{Computed: true, MarkdownDescription: "The group's parameters.",
		NestedObject: schema.NestedAttributeObject{Attributes: map[string]schema.Attribute{
			"name":  schema.StringAttribute{Computed: true, MarkdownDescription: "Name, as in redis.conf."},
			"value": schema.StringAttribute{Computed: true, MarkdownDescription: "Value."},
		}}}
}

// Schema implements datasource.DataSource.
func (d *snapshotData) Schema(ctx context.Context, _ datasource.SchemaRequest, resp *datasource.SchemaResponse) {
	resp.Schema = looking(ctx, &snapshotResource{}, "Reads an existing snapshot, manual or automatic.", "name", "name_prefix")
}

// accessStatus is of what takes effect without an operation that could be waited for.
var accessStatus = schema.StringAttribute{Computed: true,
	MarkdownDescription: "`modifying` until the last change has been published to every cluster that uses it, then `active`. Nodes apply a published change within a second."}

// looking is the schema of a data source that is looked up by one of a resource's
// attributes and has all others but some.
func looking(ctx context.Context, r resource.Resource, text, by string, without ...string) schema.Schema {
	var from resource.SchemaResponse
	r.Schema(ctx, resource.SchemaRequest{}, &from)
	for _, name := range append(without, "tags_all") {
		delete(from.Schema.Attributes, name)
	}
	out := schema.Schema{MarkdownDescription: text, Attributes: map[string]schema.Attribute{}}
	for name, a := range from.Schema.Attributes {
		out.Attributes[name] = computed(a)
	}
	out.Attributes[by] = schema.StringAttribute{Required: true, MarkdownDescription: "Name of the resource to read."}
	return out
}

// computed is a resource's attribute as one of a data source.
func computed(from resourceschema.Attribute) schema.Attribute {
	text := from.GetMarkdownDescription()
	switch a := from.(type) {
	case resourceschema.StringAttribute:
		return schema.StringAttribute{Computed: true, CustomType: a.CustomType, MarkdownDescription: text}
	case resourceschema.Int64Attribute:
		return schema.Int64Attribute{Computed: true, MarkdownDescription: text}
	case resourceschema.BoolAttribute:
		return schema.BoolAttribute{Computed: true, MarkdownDescription: text}
	case resourceschema.SetAttribute:
		return schema.SetAttribute{Computed: true, ElementType: a.ElementType, MarkdownDescription: text}
	case resourceschema.ListAttribute:
		return schema.ListAttribute{Computed: true, ElementType: a.ElementType, MarkdownDescription: text}
	case resourceschema.MapAttribute:
		return schema.MapAttribute{Computed: true, ElementType: a.ElementType, MarkdownDescription: text}
	case resourceschema.ListNestedAttribute:
		nested := map[string]schema.Attribute{}
		for name, one := range a.NestedObject.Attributes {
			nested[name] = computed(one)
		}
		return schema.ListNestedAttribute{Computed: true, MarkdownDescription: text, NestedObject: schema.NestedAttributeObject{Attributes: nested}}
	}
	panic(fmt.Sprintf("provider: a data source with a %T", from)) // every test that starts the provider meets it
}

// Models of the data sources whose resource has more.
type (
	clusterDataModel struct {
		clusterFacts
		RestorableFrom types.String `tfsdk:"restorable_from"`
		NetworkType    types.String `tfsdk:"network_type"`
		IPDiscovery    types.String `tfsdk:"ip_discovery"`
	}
	userDataModel struct {
		ID                 types.String `tfsdk:"id"`
		UserName           types.String `tfsdk:"user_name"`
		AccessString       types.String `tfsdk:"access_string"`
		AuthenticationMode types.List   `tfsdk:"authentication_mode"`
		Status             types.String `tfsdk:"status"`
		Tags               types.Map    `tfsdk:"tags"`
	}
	modeFacts struct {
		Type          types.String `tfsdk:"type"`
		PasswordCount types.Int64  `tfsdk:"password_count"`
	}
	aclDataModel struct {
		ID        types.String `tfsdk:"id"`
		Name      types.String `tfsdk:"name"`
		UserNames types.Set    `tfsdk:"user_names"`
		Status    types.String `tfsdk:"status"`
		Tags      types.Map    `tfsdk:"tags"`
	}
	groupDataModel struct {
		ID          types.String `tfsdk:"id"`
		Name        types.String `tfsdk:"name"`
		Description types.String `tfsdk:"description"`
		Family      types.String `tfsdk:"family"`
		Parameter   types.Set    `tfsdk:"parameter"`
		Status      types.String `tfsdk:"status"`
		Tags        types.Map    `tfsdk:"tags"`
	}
	snapshotDataModel struct {
		ID   types.String `tfsdk:"id"`
		Name types.String `tfsdk:"name"`
		snapshotFacts
	}
)

var modeFactsObject = map[string]attr.Type{"type": types.StringType, "password_count": types.Int64Type}

// found reports whether what a data source looks up is there.
func found(diags *diag.Diagnostics, what, name string, err error) bool {
	attributes{}.errored(diags, what+" "+name+" could not be read", err)
	return err == nil
}
