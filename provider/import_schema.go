package provider

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework-timeouts/resource/timeouts"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema/planmodifier"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema/stringplanmodifier"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
)

type importModel struct {
	ID                types.String   `tfsdk:"id"`
	ClusterName       types.String   `tfsdk:"cluster_name"`
	Sources           types.Set      `tfsdk:"sources"`
	PasswordWO        types.String   `tfsdk:"password_wo"`
	PasswordWOVersion types.Int64    `tfsdk:"password_wo_version"`
	CACertificate     types.String   `tfsdk:"ca_certificate"`
	ClientCertificate types.String   `tfsdk:"client_certificate"`
	ClientKeyWO       types.String   `tfsdk:"client_key_wo"`
	SkipUnsupported   types.Bool     `tfsdk:"skip_unsupported"`
	Switch            types.Bool     `tfsdk:"switch"`
	WritersStopped    types.Bool     `tfsdk:"writers_stopped"`
	Phase             types.String   `tfsdk:"phase"`
	Timeouts          timeouts.Value `tfsdk:"timeouts"`
}

// Schema implements resource.Resource.
func (r *importResource) Schema(ctx context.Context, _ resource.SchemaRequest, resp *resource.SchemaResponse) {
	resp.Schema = schema.Schema{
		MarkdownDescription: "Has an empty cluster copy and follow running servers of Redis or Valkey. The cluster refuses writes until `switch` is applied. " +
			"Before the switch, destroying this resource drops the copy. After it, changing or destroying it does nothing to the cluster. It needs a token without a scope.",
		Attributes: map[string]schema.Attribute{
			"id": schema.StringAttribute{Computed: true, MarkdownDescription: "The cluster's name.",
				PlanModifiers: []planmodifier.String{stringplanmodifier.UseStateForUnknown()}},
			"cluster_name": schema.StringAttribute{Required: true, Validators: notEmpty, MarkdownDescription: "Cluster that takes the data.",
				PlanModifiers: []planmodifier.String{stringplanmodifier.RequiresReplace()}},
			"sources": schema.SetAttribute{Required: true, ElementType: types.StringType,
				MarkdownDescription: "`redis://[user@]host[:port]`, or `rediss://` for TLS: one server, or the primary of each shard. The control plane must reach them. Other sources begin the copy anew."},
			"password_wo": schema.StringAttribute{Optional: true, WriteOnly: true, Sensitive: true, MarkdownDescription: "The sources' password."},
			"password_wo_version": schema.Int64Attribute{Optional: true,
				MarkdownDescription: "A number that you change to send `password_wo` again."},
			"ca_certificate": schema.StringAttribute{Optional: true,
				MarkdownDescription: "What the sources' certificates are checked against, PEM. Default: the authorities of the control plane's system."},
			"client_certificate": schema.StringAttribute{Optional: true, MarkdownDescription: "Certificate to show to the sources, PEM."},
			"client_key_wo":      schema.StringAttribute{Optional: true, WriteOnly: true, Sensitive: true, MarkdownDescription: "Its private key, PEM."},
			"skip_unsupported":   schema.BoolAttribute{Optional: true, MarkdownDescription: "Leave out what has no equivalent, such as modules' values."},
			"switch": schema.BoolAttribute{Optional: true,
				MarkdownDescription: "Pause the sources' writes, apply the last of them, compare, and open the cluster. What depends on this resource is applied after that. It cannot be taken back."},
			"writers_stopped": schema.BoolAttribute{Optional: true,
				MarkdownDescription: "With `switch`: you have stopped all writers, so nothing is paused. Needed for sources that bar PSYNC or CLIENT PAUSE, as managed services do."},
			"phase": schema.StringAttribute{Computed: true,
				MarkdownDescription: "`following` (`copied` where PSYNC is barred) or `switched` after an apply. An import that is `failed` or `canceled` is started again by the next one."},
		},
		Blocks: map[string]schema.Block{"timeouts": timeouts.Block(ctx, timeouts.Opts{
			Create: true, Update: true, CreateDescription: timeoutText("the copy"), UpdateDescription: timeoutText("the copy and the switch"),
		})},
	}
}

func (m *importModel) phase() wire.ImportPhase { return wire.ImportPhase(m.Phase.ValueString()) }

// input is what a configuration asks for, and what is wrong with it as far as that is known.
func (m *importModel) input() (wire.NewImport, spec.Problems, attributes) {
	r := newReader()
	in := wire.NewImport{
		Sources: r.texts("sources", m.Sources), Password: wire.Secret(m.PasswordWO.ValueString()), SkipUnsupported: m.SkipUnsupported.ValueBool(),
		CACertificate: m.CACertificate.ValueString(), ClientCertificate: m.ClientCertificate.ValueString(), ClientKey: wire.Secret(m.ClientKeyWO.ValueString()),
	}
	return in, r.judge(spec.CheckImportSources(in.Sources)), attributes{
		renamed: map[string]path.Path{"password": path.Root("password_wo"), "client_key": path.Root("client_key_wo")},
		sets:    map[string][]string{"sources": nil}, // no element is named: it may hold a password
	}
}

// followsLike reports whether a running import needs no new start to be as m says.
func (m *importModel) followsLike(was *importModel) bool {
	return m.PasswordWOVersion.Equal(was.PasswordWOVersion) && m.CACertificate.Equal(was.CACertificate) &&
		m.ClientCertificate.Equal(was.ClientCertificate) && m.SkipUnsupported.ValueBool() == was.SkipUnsupported.ValueBool()
}
