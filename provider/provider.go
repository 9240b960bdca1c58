package provider

import (
	"context"
	"os"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/datasource"
	"github.com/hashicorp/terraform-plugin-framework/ephemeral"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/provider"
	"github.com/hashicorp/terraform-plugin-framework/provider/schema"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/internal/text/textfile"
)

// Address is where Terraform looks for the provider: required_providers has it as
// source. No registry serves it; provider/docs/index.md says how it is installed.
const Address = "terraform.local/redoubtdb/redoubt"

type redoubt struct {
	version string
	getenv  func(string) string
}

// New returns what makes the provider; version is its own.
func New(version string) func() provider.Provider {
	return func() provider.Provider { return &redoubt{version, os.Getenv} }
}

// Metadata implements provider.Provider.
func (p *redoubt) Metadata(_ context.Context, _ provider.MetadataRequest, resp *provider.MetadataResponse) {
	resp.TypeName, resp.Version = "redoubt", p.version
}

// Schema implements provider.Provider.
func (p *redoubt) Schema(_ context.Context, _ provider.SchemaRequest, resp *provider.SchemaResponse) {
	resp.Schema = schema.Schema{
		MarkdownDescription: "Manages Redoubt clusters and related resources through a control plane (`redoubt control`, or `redoubt dev` on a laptop). " +
			"Redoubt is a Redis-compatible in-memory database whose writes are durable once acknowledged. The resources are modelled on " +
			"the AWS provider's `aws_memorydb_*`.",
		Attributes: map[string]schema.Attribute{
			"endpoint": schema.StringAttribute{Optional: true,
				MarkdownDescription: "The control plane's URL, such as `https://10.0.0.1:8443`. Defaults to the environment variable `" + envEndpoint + "`."},
			"token": schema.StringAttribute{Optional: true, Sensitive: true,
				MarkdownDescription: "A token with the `operate` role (`redoubt token create`), or an ID token that the control plane's `--oidc-file` accepts. " +
					"Defaults to the environment variable `" + envToken + "`, which keeps it out of the configuration."},
			"token_file": schema.StringAttribute{Optional: true,
				MarkdownDescription: "Instead of `token`: a file that contains the token, such as a pod's ID token. It is read for each request. Defaults to the environment variable `" + envTokenFile + "`."},
			"github_oidc_audience": schema.StringAttribute{Optional: true,
				MarkdownDescription: "Instead of `token`: request ID tokens for this audience from GitHub Actions. Defaults to the environment variable `" + envGitHubAudience + "`."},
			"ca_certificate": schema.StringAttribute{Optional: true,
				MarkdownDescription: "CA certificates (PEM) for verifying the control plane, in addition to the system's root CAs. Conflicts with `ca_file`."},
			"ca_file": schema.StringAttribute{Optional: true,
				MarkdownDescription: "A file that contains the value of `ca_certificate`. Defaults to the environment variable `" + envCAFile + "`."},
			"manages_both_regions": schema.BoolAttribute{Optional: true,
				MarkdownDescription: "Set this if the configuration gives both regions of each pair the same users, ACLs and parameters. A standby then accepts " +
					"a change before the primary region has it, so one apply works in either role. The change takes effect through the primary region."},
			"insecure": schema.BoolAttribute{Optional: true,
				MarkdownDescription: "Skip certificate verification. Allowed only if `endpoint` is on this machine."},
		},
		Blocks: map[string]schema.Block{"default_tags": schema.SingleNestedBlock{
			MarkdownDescription: "Tags for every resource, as in the AWS provider.",
			Attributes: map[string]schema.Attribute{"tags": schema.MapAttribute{Optional: true, ElementType: types.StringType,
				MarkdownDescription: "A resource's own tag overrides a default tag with the same key. Its `tags_all` contains the merged result."}},
		}},
	}
}

type providerModel struct {
	Endpoint       types.String `tfsdk:"endpoint"`
	Token          types.String `tfsdk:"token"`
	TokenFile      types.String `tfsdk:"token_file"`
	GitHubAudience types.String `tfsdk:"github_oidc_audience"`
	CACertificate  types.String `tfsdk:"ca_certificate"`
	CAFile         types.String `tfsdk:"ca_file"`
	Insecure       types.Bool   `tfsdk:"insecure"`
	BothRegions    types.Bool   `tfsdk:"manages_both_regions"`
	DefaultTags    types.Object `tfsdk:"default_tags"`
}

// Configure implements provider.Provider.
func (p *redoubt) Configure(ctx context.Context, req provider.ConfigureRequest, resp *provider.ConfigureResponse) {
	var m providerModel
	resp.Diagnostics.Append(req.Config.Get(ctx, &m)...)
	if resp.Diagnostics.HasError() {
		return
	}
	if slices.ContainsFunc([]attr.Value{m.Endpoint, m.Token, m.TokenFile, m.GitHubAudience, m.CACertificate, m.CAFile, m.Insecure}, attr.Value.IsUnknown) {
		// The control plane is made by the same apply. What is new can be planned without it.
		return
	}
	s := settings{
		endpoint: m.Endpoint.ValueString(), token: m.Token.ValueString(), tokenFile: m.TokenFile.ValueString(), gitHubAudience: m.GitHubAudience.ValueString(),
		ca: m.CACertificate.ValueString(), caFile: m.CAFile.ValueString(), insecure: m.Insecure.ValueBool(),
	}
	s.fill(p.getenv)
	config, wrong := s.config(textfile.ReadPEM)
	for _, w := range wrong {
		resp.Diagnostics.AddAttributeError(path.Root(w.Path), "The provider is not configured", w.Message)
	}
	if resp.Diagnostics.HasError() {
		return
	}
	config.UserAgent = "terraform-provider-redoubt/" + p.version + " terraform/" + req.TerraformVersion
	config.Warn = addWarning
	config.BothRegions = m.BothRegions.ValueBool()
	c, err := client.New(config)
	if err != nil {
		resp.Diagnostics.AddAttributeError(path.Root("endpoint"), "The provider is not configured", err.Error())
		return
	}
	shared := &session{Client: c, bothRegions: config.BothRegions, defaultTags: m.defaultTags(), left: map[string][]string{}}
	resp.ResourceData, resp.DataSourceData, resp.EphemeralResourceData = shared, shared, shared
}

// Resources implements provider.Provider.
func (p *redoubt) Resources(context.Context) []func() resource.Resource {
	return []func() resource.Resource{
		func() resource.Resource { return &clusterResource{} },
		func() resource.Resource { return &userResource{} },
		func() resource.Resource { return newIssuer() },
		func() resource.Resource { return newACL(connection{}) },
		func() resource.Resource { return newGroup(connection{}) },
		func() resource.Resource { return &snapshotResource{} },
		func() resource.Resource { return &importResource{} },
		func() resource.Resource { return &etcdResource{} },
	}
}

// EphemeralResources implements provider.ProviderWithEphemeralResources.
func (p *redoubt) EphemeralResources(context.Context) []func() ephemeral.EphemeralResource {
	return []func() ephemeral.EphemeralResource{
		func() ephemeral.EphemeralResource { return &connectionResource{} },
	}
}

// DataSources implements provider.Provider.
func (p *redoubt) DataSources(context.Context) []func() datasource.DataSource {
	return []func() datasource.DataSource{
		func() datasource.DataSource { return &clusterData{} },
		func() datasource.DataSource { return &userData{} },
		func() datasource.DataSource { return &aclData{} },
		func() datasource.DataSource { return &groupData{} },
		func() datasource.DataSource { return &snapshotData{} },
	}
}
