package provider

import (
	"context"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema/planmodifier"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema/stringdefault"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema/stringplanmodifier"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
)

// groupResource is redoubt_parameter_group.
type groupResource struct {
	record[spec.ParameterGroup, groupModel, *groupModel]
}

func newGroup(c connection) *groupResource {
	return &groupResource{record[spec.ParameterGroup, groupModel, *groupModel]{
		connection: c, kind: wire.ParameterGroups, what: "parameter group",
		all: func(c *client.Client) *client.Resources[spec.ParameterGroup, spec.ParameterGroup] {
			return c.ParameterGroups
		},
	}}
}

type groupModel struct {
	names
	Description types.String `tfsdk:"description"`
	Family      types.String `tfsdk:"family"`
	Parameter   types.Set    `tfsdk:"parameter"`
	Tags        types.Map    `tfsdk:"tags"`
	TagsAll     types.Map    `tfsdk:"tags_all"`
}

type parameterModel struct {
	Name  types.String `tfsdk:"name"`
	Value types.String `tfsdk:"value"`
}

var parameterObject = map[string]attr.Type{"name": types.StringType, "value": types.StringType}

// Metadata implements resource.Resource.
func (r *groupResource) Metadata(_ context.Context, _ resource.MetadataRequest, resp *resource.MetadataResponse) {
	resp.TypeName = "redoubt_parameter_group"
}

// Schema implements resource.Resource.
func (r *groupResource) Schema(_ context.Context, _ resource.SchemaRequest, resp *resource.SchemaResponse) {
	attributes := nameAttributes("parameter group")
	attributes["description"] = schema.StringAttribute{Optional: true, Computed: true, Default: stringdefault.StaticString(defaultDescription),
		MarkdownDescription: "Description of the parameter group."}
	attributes["family"] = schema.StringAttribute{Validators: notEmpty, Optional: true, Computed: true, Default: stringdefault.StaticString(spec.Family),
		MarkdownDescription: "`" + spec.Family + "`, or `memorydb_redis7` or `memorydb_valkey7`, which also accept MemoryDB's own parameters. Cannot be changed in place.",
		PlanModifiers:       []planmodifier.String{stringplanmodifier.RequiresReplace()}}
	attributes["tags"] = schema.MapAttribute{Optional: true, ElementType: types.StringType, MarkdownDescription: "Tags."}
	attributes["tags_all"] = tagsAll
	resp.Schema = schema.Schema{
		MarkdownDescription: "A parameter group: node settings, by their redis.conf names, that any number of clusters can share. Nodes apply changes at " +
			"runtime. If a setting requires a restart, nodes restart one at a time, the primary after a planned failover.",
		Attributes: attributes,
		Blocks: map[string]schema.Block{"parameter": schema.SetNestedBlock{
			MarkdownDescription: "A parameter. Parameters that are not set keep their defaults.",
			NestedObject: schema.NestedBlockObject{Attributes: map[string]schema.Attribute{
				"name":  schema.StringAttribute{Required: true, MarkdownDescription: "One of " + quoted(spec.ParameterNames()) + "."},
				"value": schema.StringAttribute{Required: true, MarkdownDescription: "The parameter's value."},
			}},
		}},
	}
}

// ModifyPlan implements resource.ResourceWithModifyPlan.
func (r *groupResource) ModifyPlan(ctx context.Context, req resource.ModifyPlanRequest, resp *resource.ModifyPlanResponse) {
	r.record.ModifyPlan(ctx, req, resp)
	if resp.Diagnostics.HasError() || resp.Plan.Raw.IsNull() || resp.Plan.Raw.Equal(req.State.Raw) {
		return
	}
	var plan groupModel
	resp.Diagnostics.Append(resp.Plan.Get(ctx, &plan)...)
	g, _, _ := plan.spec()
	if idle := g.Idle(); len(idle) > 0 {
		resp.Diagnostics.AddAttributeWarning(path.Root("parameter"), "Parameters without effect", strings.Join(idle, ".\n")+".")
	}
}

func (m *groupModel) spec() (spec.ParameterGroup, spec.Problems, attributes) {
	r := newReader()
	name, field := plannedName(r, m.Name, m.NamePrefix)
	g := spec.ParameterGroup{
		Name: name, Description: r.text("description", m.Description), Family: r.text("family", m.Family),
		Tags: r.tags(m.Tags, m.TagsAll),
	}
	var problems spec.Problems
	g.Parameters, problems = r.parameters(m.Parameter)
	g.Default()
	if r.unknown["family"] {
		r.unknown["parameters"] = true // which there are depends on it
	}
	return g, append(problems, r.judge(g.Validate())...), attributes{
		renamed: map[string]path.Path{"name": path.Root(field), "parameters": path.Root("parameter")},
		maps:    map[string]bool{"tags": true},
	}
}

// parameters reads blocks; those of which something is not known yet are left out.
func (r *reader) parameters(v types.Set) (map[string]string, spec.Problems) {
	all := map[string]string{}
	var problems spec.Problems
	if v.IsNull() || v.IsUnknown() {
		return all, nil
	}
	for _, e := range v.Elements() {
		o, ok := e.(types.Object)
		if !ok || o.IsUnknown() {
			continue
		}
		name, ok1 := o.Attributes()["name"].(types.String)
		value, ok2 := o.Attributes()["value"].(types.String)
		if !ok1 || !ok2 || name.IsUnknown() {
			continue
		}
		if _, twice := all[name.ValueString()]; twice {
			problems = append(problems, spec.Problem{Path: "parameters." + name.ValueString(), Message: "is set twice"})
		}
		if value.IsUnknown() {
			r.unknown["parameters."+name.ValueString()] = true
		}
		all[name.ValueString()] = value.ValueString()
	}
	return all, problems
}

func (m *groupModel) fill(ctx context.Context, r *wire.Resource[spec.ParameterGroup], diags *diag.Diagnostics) {
	m.names.fill(r.Spec.Name)
	m.Description, m.Family = types.StringValue(r.Spec.Description), types.StringValue(r.Spec.Family)
	m.Parameter = parametersValue(ctx, r.Spec.Parameters, diags)
	fillTags(ctx, r.Spec.Tags, &m.Tags, &m.TagsAll, diags)
}

func parametersValue(ctx context.Context, all map[string]string, diags *diag.Diagnostics) types.Set {
	blocks := []parameterModel{}
	for name, value := range all {
		blocks = append(blocks, parameterModel{types.StringValue(name), types.StringValue(value)})
	}
	v, d := types.SetValueFrom(ctx, types.ObjectType{AttrTypes: parameterObject}, blocks)
	diags.Append(d...)
	return v
}
