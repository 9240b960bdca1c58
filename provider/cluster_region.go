package provider

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema/planmodifier"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema/stringplanmodifier"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
)

// regionFacts are a cluster's mirror and its observed role.
type regionFacts struct {
	MirrorStore      types.String `tfsdk:"mirror_store"`
	MirrorRetention  types.String `tfsdk:"mirror_retention"`
	RegionRole       types.String `tfsdk:"region_role"`
	RegionGeneration types.Int64  `tfsdk:"region_generation"`
	CABundle         types.String `tfsdk:"ca_bundle"`
}

func regionAttributes() map[string]schema.Attribute {
	keep := []planmodifier.String{stringplanmodifier.UseStateForUnknown()}
	return map[string]schema.Attribute{
		"mirror_store": schema.StringAttribute{Validators: notEmpty, Optional: true, Computed: true, PlanModifiers: keep,
			MarkdownDescription: "Store of the other region, by its name in the control plane's `--mirror-store`. The primary region copies the cluster " +
				"there. `none` stops that, and keeps the copy. Removing the argument keeps the current store."},
		"mirror_retention": schema.StringAttribute{Validators: notEmpty, Optional: true, Computed: true, PlanModifiers: keep,
			MarkdownDescription: "How far back the mirror can be restored, such as `7d`. Default: as for `redoubt mirror`. Removing the argument keeps the current value."},
		"standby": schema.BoolAttribute{Optional: true,
			MarkdownDescription: "Create the cluster as the standby of the cluster with the same name in `mirror_store`. Changing it later has no " +
				"effect: Terraform never changes the role. Use `redoubt switchover` or `redoubt promote`."},
		"ca_bundle":   schema.StringAttribute{Computed: true, PlanModifiers: keep, MarkdownDescription: bundleText},
		"region_role": schema.StringAttribute{Computed: true, MarkdownDescription: "`primary` or `standby`, as observed. Null without a mirror."},
		"region_generation": schema.Int64Attribute{Computed: true,
			MarkdownDescription: "Grows with each switchover and promotion. A deletion or replacement fails if it has changed since the plan."},
	}
}

func (m *regionFacts) fillRegion(c *spec.Cluster, status *spec.RegionStatus) {
	*m = regionFacts{MirrorStore: textOrNull(c.MirrorStore), MirrorRetention: textOrNull(c.MirrorRetention)}
	// A restored copy has a status only while it keeps inherited users, which an apply can end.
	if status != nil && (c.MirrorStore != "" || status.Generation > 0 || status.Role == spec.RoleStandby) {
		m.RegionRole, m.RegionGeneration = types.StringValue(status.Role), types.Int64Value(int64(status.Generation))
	}
}

func (m *clusterModel) readMirror(r *reader, c *spec.Cluster) {
	c.MirrorStore, c.MirrorRetention = r.text("mirror_store", m.MirrorStore), r.text("mirror_retention", m.MirrorRetention)
	c.Standby = r.truth("standby", m.Standby, false)
}

// planRegion keeps the observed role in the plan of a change, and warns of changes that a role makes ineffective.
func planRegion(state, plan *clusterModel, diags *diag.Diagnostics) {
	if plan.MirrorStore.Equal(state.MirrorStore) {
		plan.RegionRole, plan.RegionGeneration = state.RegionRole, state.RegionGeneration
	}
	standby := state.RegionRole.ValueString() == spec.RoleStandby
	if !plan.Standby.Equal(state.Standby) && plan.Standby.ValueBool() != standby {
		diags.AddAttributeWarning(path.Root("standby"), "The cluster's role does not change",
			"standby applies only when a cluster is created. Use `redoubt switchover` or `redoubt promote`.")
	}
	if standby && !plan.NumShards.Equal(state.NumShards) {
		diags.AddAttributeWarning(path.Root("num_shards"), "A standby is not resharded", "It has the shards of the primary region. Change num_shards there too.")
	}
}

// plannedGeneration is the generation that the plan of a deletion has seen. It is nil for a cluster that still has no
// mirror, whose control plane may be too old to know generations.
func (m *regionFacts) plannedGeneration(now *wire.Resource[spec.Cluster]) *uint64 {
	if m.RegionGeneration.IsNull() && now.Spec.MirrorStore == "" && reportedStatus(now).Region == nil {
		return nil
	}
	return new(uint64(m.RegionGeneration.ValueInt64()))
}

// warnOfInheritance reports settings in which a cluster differs from its configuration. A standby may, unless that
// configuration is for both regions.
func warnOfInheritance(now *wire.Resource[spec.Cluster], bothRegions bool, diags *diag.Diagnostics) {
	status := reportedStatus(now)
	r := status.Region
	if r == nil || len(r.Inherited) == 0 {
		return
	}
	if n := now.Spec.InEffect(&status).NumShards; n != now.Spec.NumShards {
		diags.AddAttributeWarning(path.Root("num_shards"), "Cluster "+now.Spec.Name+" has the other region's number of shards",
			fmt.Sprintf("It has %d, not %d. Set num_shards = %[1]d, which moves no data.", n, now.Spec.NumShards))
	}
	summary, list := "Cluster "+now.Spec.Name+" has settings from the other region", strings.Join(r.DescribeInherited(), ", ")
	if r.Role == spec.RolePrimary {
		diags.AddWarning(summary, "These differ from this region's resources, and stay until you change them here: "+list+".")
	} else if bothRegions {
		diags.AddWarning(summary, "These differ from this region's resources: "+list+". Unless a change is still being mirrored, make it in the primary region too.")
	}
}

const bundleText = "`ca_certificate` together with that of the other region of a pair, for clients that follow a switchover. " +
	"The creation of a standby waits for both. Otherwise the other region's CA appears with a later refresh."

// caBundle is the same text in both regions.
func caBundle(status *spec.ClusterStatus) types.String {
	all := []string{status.CACertificate}
	if r := status.Region; r != nil && status.CACertificate != "" {
		all = append(all, r.PeerCACertificate)
	}
	slices.Sort(all)
	return types.StringValue(strings.Join(slices.Compact(all), ""))
}

// peerCATimeout bounds a new standby's wait for the other region's CA.
const peerCATimeout = 90 * time.Second

// completeStandby reports how a new standby differs from its source, and returns it once it has that region's CA.
func (r *clusterResource) completeStandby(ctx context.Context, now *wire.Resource[spec.Cluster], diags *diag.Diagnostics) *wire.Resource[spec.Cluster] {
	if !now.Spec.Standby || reportedStatus(now).ObservedVersion == 0 {
		return now
	}
	if text := r.Clusters.StandbyWarning(ctx, now); text != "" {
		diags.AddWarning("Clients may be unable to follow a switchover", sentence(text))
	}
	ctx, cancel := context.WithTimeout(ctx, peerCATimeout)
	defer cancel()
	for {
		if region := reportedStatus(now).Region; !now.Spec.TLSEnabled || !now.Spec.Mirrored() || region == nil || region.PeerCACertificate != "" {
			return now
		}
		if backoff.Sleep(ctx, retryPause) != nil {
			diags.AddWarning("ca_bundle lacks the other region's CA", "That region has not published one yet. Apply again before you distribute the bundle.")
			return now
		}
		if next, err := r.Clusters.Get(ctx, now.Spec.Name); err == nil {
			now = next
		}
	}
}
