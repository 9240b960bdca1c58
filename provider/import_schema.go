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
	SkipIndexes       types.Bool     `tfsdk:"skip_unsupported_indexes"`
	Switch            types.Bool     `tfsdk:"switch"`
	WritersStopped    types.Bool     `tfsdk:"writers_stopped"`
	Phase             types.String   `tfsdk:"phase"`
	Timeouts          timeouts.Value `tfsdk:"timeouts"`
}

// Schema implements resource.Resource.
func (r *importResource) Schema(ctx context.Context, _ resource.SchemaRequest, resp *resource.SchemaResponse) {
	resp.Schema = schema.Schema{
		MarkdownDescription: "Imports data from running Redis or Valkey servers into an empty cluster, then replicates their writes. The cluster rejects " +
			"writes until `switch` is applied. Before the switch, destroying this resource deletes the imported data. After the switch, " +
			"changing or destroying it does not affect the cluster. Requires a token without a scope.",
		Attributes: map[string]schema.Attribute{
			"id": schema.StringAttribute{Computed: true, MarkdownDescription: "The cluster's name.",
				PlanModifiers: []planmodifier.String{stringplanmodifier.UseStateForUnknown()}},
			"cluster_name": schema.StringAttribute{Required: true, Validators: notEmpty, MarkdownDescription: "Name of the cluster to import into.",
				PlanModifiers: []planmodifier.String{stringplanmodifier.RequiresReplace()}},
			"sources": schema.SetAttribute{Required: true, ElementType: types.StringType,
				MarkdownDescription: "`redis://[user@]host[:port]`, or `rediss://` for TLS: one server, any node of a Redis Cluster, or the primary of each shard. The control plane must be " +
					"able to reach them. Changing the sources restarts the copy."},
			"password_wo": schema.StringAttribute{Optional: true, WriteOnly: true, Sensitive: true, MarkdownDescription: "Password for the sources."},
			"password_wo_version": schema.Int64Attribute{Optional: true,
				MarkdownDescription: "Change this number to send `password_wo` again."},
			"ca_certificate": schema.StringAttribute{Optional: true,
				MarkdownDescription: "CA certificates (PEM) for verifying the sources. Default: the root CAs of the control plane's system."},
			"client_certificate": schema.StringAttribute{Optional: true, MarkdownDescription: "Client certificate (PEM) to present to the sources."},
			"client_key_wo":      schema.StringAttribute{Optional: true, WriteOnly: true, Sensitive: true, MarkdownDescription: "Private key (PEM) of the client certificate."},
			"skip_unsupported":   schema.BoolAttribute{Optional: true, MarkdownDescription: "Skip unsupported data, such as values of module types."},
			"skip_unsupported_indexes": schema.BoolAttribute{Optional: true,
				MarkdownDescription: "Skip search indexes that cannot be imported, but no keys."},
			"switch": schema.BoolAttribute{Optional: true,
				MarkdownDescription: "Switch over: pause writes on the sources, apply the remaining ones, compare the data, and open the cluster for writes. " +
					"Dependent resources are applied afterwards. It cannot be undone."},
			"writers_stopped": schema.BoolAttribute{Optional: true,
				MarkdownDescription: "With `switch`: confirms that you have stopped all writers, so the sources are not paused. Required for sources that block " +
					"PSYNC or CLIENT PAUSE, as managed services do."},
			"phase": schema.StringAttribute{Computed: true,
				MarkdownDescription: "After an apply, `following` (`copied` if PSYNC is blocked) or `switched`. The next apply restarts an import that is `failed` or `canceled`."},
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
		SkipUnsupportedIndexes: m.SkipIndexes.ValueBool(),
	}
	return in, r.judge(spec.CheckImportSources(in.Sources)), attributes{
		renamed: map[string]path.Path{"password": path.Root("password_wo"), "client_key": path.Root("client_key_wo")},
		sets:    map[string][]string{"sources": nil}, // no element is named: it may hold a password
	}
}

// followsLike reports whether a running import needs no new start to be as m says.
func (m *importModel) followsLike(was *importModel) bool {
	return m.PasswordWOVersion.Equal(was.PasswordWOVersion) && m.CACertificate.Equal(was.CACertificate) &&
		m.ClientCertificate.Equal(was.ClientCertificate) && m.SkipUnsupported.ValueBool() == was.SkipUnsupported.ValueBool() &&
		m.SkipIndexes.ValueBool() == was.SkipIndexes.ValueBool()
}
