package provider

import (
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework-validators/listvalidator"
	"github.com/hashicorp/terraform-plugin-framework-validators/stringvalidator"
	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/internal/text/bytesize"
)

// memoryDBModel are the arguments that only aws_memorydb_cluster needs. The state keeps them as they
// are written; the control plane gets what they mean here.
type memoryDBModel struct {
	NodeType                types.String `tfsdk:"node_type"`
	Engine                  types.String `tfsdk:"engine"`
	SnapshotARNs            types.List   `tfsdk:"snapshot_arns"`
	SubnetGroupName         types.String `tfsdk:"subnet_group_name"`
	SecurityGroupIDs        types.Set    `tfsdk:"security_group_ids"`
	SNSTopicARN             types.String `tfsdk:"sns_topic_arn"`
	MultiRegionClusterName  types.String `tfsdk:"multi_region_cluster_name"`
	DataTiering             types.Bool   `tfsdk:"data_tiering"`
	AutoMinorVersionUpgrade types.Bool   `tfsdk:"auto_minor_version_upgrade"`
	NetworkType             types.String `tfsdk:"network_type"`
	IPDiscovery             types.String `tfsdk:"ip_discovery"`
}

// waysOut of the arguments that have no counterpart. They are refused, since one that was ignored
// would seem to protect or to alert.
var waysOut = map[string]string{
	"subnet_group_name":          "nodes run in their hosts' subnets; select among those with `availability_zones`",
	"security_group_ids":         "nodes use their hosts' security group; allow clients with `client_security_group_ids` in the AWS module",
	"sns_topic_arn":              "alarms go to `alarm_topic_arns` in the AWS module, and `redoubt event ls` lists events",
	"multi_region_cluster_name":  "only one region accepts writes; use mirror_store and standby for a second region",
	"data_tiering":               "all data is kept in memory; set a `node_memory` that fits it",
	"auto_minor_version_upgrade": "`upgrade_policy` decides whether nodes are upgraded automatically, or only when you set `engine_version`",
}

var objectARN = regexp.MustCompile(`^arn:aws[a-z-]*:s3:::([^/]+/.+\.rdb(?:\.gz)?)$`)

func memoryDBArguments() map[string]schema.Attribute {
	all := map[string]schema.Attribute{
		"node_type": schema.StringAttribute{Optional: true,
			MarkdownDescription: "A MemoryDB node type, such as `db.r7g.large`. Unless `node_memory` is set, it selects a `node_memory` that gives at least " +
				"the `maxmemory` of that type, less up to 70 MiB with version 2 of the defaults."},
		"engine": schema.StringAttribute{Optional: true, Validators: []validator.String{stringvalidator.OneOf("redis", "valkey")},
			MarkdownDescription: "`redis` or `valkey`, as in MemoryDB. Both run the same engine."},
		"snapshot_arns": schema.ListAttribute{Optional: true, ElementType: types.StringType,
			MarkdownDescription: "`snapshot_uris` in MemoryDB's format, such as `arn:aws:s3:::bucket/dump.rdb`.",
			Validators: []validator.List{listvalidator.ConflictsWith(path.MatchRoot("snapshot_uris")), listvalidator.NoNullValues(),
				listvalidator.ValueStringsAre(stringvalidator.RegexMatches(objectARN, "must be an RDB file such as arn:aws:s3:::bucket/dump.rdb"))}},
		"security_group_ids": schema.SetAttribute{Optional: true, ElementType: types.StringType, MarkdownDescription: "Refused: " + waysOut["security_group_ids"] + "."},
	}
	for _, name := range []string{"subnet_group_name", "sns_topic_arn", "multi_region_cluster_name"} {
		all[name] = schema.StringAttribute{Optional: true, MarkdownDescription: "Refused: " + waysOut[name] + "."}
	}
	for _, name := range []string{"data_tiering", "auto_minor_version_upgrade"} {
		all[name] = schema.BoolAttribute{Optional: true, MarkdownDescription: "Must be false: " + waysOut[name] + "."}
	}
	maps.Copy(all, networkArguments())
	return all
}

// refused reports the arguments that have no counterpart. While Terraform validates, variables are
// unknown and may be null; what is unknown in a plan comes from a resource, and counts as given.
func (m *memoryDBModel) refused(planning bool) spec.Problems {
	problems := m.refusedNetwork()
	for _, a := range []struct {
		name  string
		value attr.Value
		given bool
	}{
		{"subnet_group_name", m.SubnetGroupName, m.SubnetGroupName.ValueString() != ""},
		{"security_group_ids", m.SecurityGroupIDs, len(m.SecurityGroupIDs.Elements()) > 0},
		{"sns_topic_arn", m.SNSTopicARN, m.SNSTopicARN.ValueString() != ""},
		{"multi_region_cluster_name", m.MultiRegionClusterName, m.MultiRegionClusterName.ValueString() != ""},
		{"data_tiering", m.DataTiering, m.DataTiering.ValueBool()},
		{"auto_minor_version_upgrade", m.AutoMinorVersionUpgrade, m.AutoMinorVersionUpgrade.ValueBool()},
	} {
		if a.given || planning && a.value.IsUnknown() {
			problems = append(problems, spec.Problem{Path: a.name, Message: "remove this argument: " + waysOut[a.name]})
		}
	}
	return problems
}

// nodeGiB is the node_memory of MemoryDB's node types: the least whole GiB of which the share that
// a node gives to data is what the type has for data.
var nodeGiB = func() map[string]bytesize.Size {
	m := map[string]bytesize.Size{"db.t4g.small": 2, "db.t4g.medium": 5}
	for size, gib := range map[string]bytesize.Size{
		"large": 19, "xlarge": 38, "2xlarge": 76, "4xlarge": 152, "8xlarge": 300, "12xlarge": 454, "16xlarge": 599,
	} {
		m["db.r6g."+size], m["db.r7g."+size] = gib, gib
	}
	return m
}()

// translate sets node_memory and snapshot_uris, of a configuration and of its plan, to what MemoryDB's
// arguments mean.
func translate(config, plan *clusterModel) (problems spec.Problems) {
	if !none(config.SnapshotARNs) {
		config.SnapshotURIs = urisOf(config.SnapshotARNs)
		plan.SnapshotURIs = config.SnapshotURIs
	}
	if !config.NodeMemory.IsNull() || config.NodeType.IsNull() {
		return nil
	}
	plan.NodeMemory = sizeValue{types.StringUnknown()}
	switch name := config.NodeType.ValueString(); {
	case config.NodeType.IsUnknown():
	case nodeGiB[name] != 0:
		plan.NodeMemory = newSize(nodeGiB[name] << 30)
	case strings.HasPrefix(name, "db.r6gd."):
		return spec.Problems{{Path: "node_type", Message: "is a type with data tiering: " + waysOut["data_tiering"]}}
	default:
		return spec.Problems{{Path: "node_type", Message: fmt.Sprintf("%q is not one of MemoryDB's types db.t4g.*, db.r6g.* and db.r7g.*: set node_memory instead, such as 16GiB", name)}}
	}
	return nil
}

func urisOf(arns types.List) types.List {
	r := newReader()
	var uris []attr.Value
	for _, arn := range r.texts("snapshot_arns", arns) {
		uris = append(uris, types.StringValue(objectARN.ReplaceAllString(arn, "s3://$1")))
	}
	if r.unknown["snapshot_arns"] {
		return types.ListUnknown(types.StringType)
	}
	return types.ListValueMust(types.StringType, uris)
}

// groupOf is the parameter group that a name means: MemoryDB has a default one for each family.
func groupOf(name string) string {
	if slices.Contains([]string{"default.memorydb-redis6", "default.memorydb-redis7", "default.memorydb-valkey7"}, name) {
		return spec.DefaultParameterGroup
	}
	return name
}

// engineOf is the engine that a version asks for; one of MemoryDB's asks for none.
func engineOf(version string) string {
	if spec.IsMemoryDBVersion(version) {
		return ""
	}
	return version
}

// settleEngines completes the two sides of a change, of which either may name no engine.
func (r *clusterResource) settleEngines(ctx context.Context, base, mine *spec.Cluster) error {
	if mine.EngineVersion == "" {
		mine.EngineVersion = base.EngineVersion
	} else if base.EngineVersion == "" {
		now, err := r.Clusters.Get(ctx, base.Name)
		if err != nil {
			return err
		}
		base.EngineVersion = now.Spec.EngineVersion
	}
	return nil
}
