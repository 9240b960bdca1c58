package provider

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/terraform-plugin-framework-timeouts/resource/timeouts"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/text/bytesize"
)

// clusterFacts are what the resource and the data source of clusters have in common.
type clusterFacts struct {
	regionFacts
	ID                     types.String `tfsdk:"id"`
	Name                   types.String `tfsdk:"name"`
	Description            types.String `tfsdk:"description"`
	NumShards              types.Int64  `tfsdk:"num_shards"`
	NumReplicasPerShard    types.Int64  `tfsdk:"num_replicas_per_shard"`
	NodeMemory             sizeValue    `tfsdk:"node_memory"`
	Port                   types.Int64  `tfsdk:"port"`
	ACLName                types.String `tfsdk:"acl_name"`
	DefaultUser            types.String `tfsdk:"default_user"`
	ParameterGroupName     types.String `tfsdk:"parameter_group_name"`
	Parameters             types.Map    `tfsdk:"parameters"`
	EngineVersion          types.String `tfsdk:"engine_version"`
	UpgradePolicy          types.String `tfsdk:"upgrade_policy"`
	EnginePatchVersion     types.String `tfsdk:"engine_patch_version"`
	TLSEnabled             types.Bool   `tfsdk:"tls_enabled"`
	ClusterMode            types.String `tfsdk:"cluster_mode"`
	SnapshotRetentionLimit types.Int64  `tfsdk:"snapshot_retention_limit"`
	SnapshotWindow         types.String `tfsdk:"snapshot_window"`
	MaintenanceWindow      types.String `tfsdk:"maintenance_window"`
	AvailabilityZones      types.Set    `tfsdk:"availability_zones"`
	Tags                   types.Map    `tfsdk:"tags"`
	KMSKeyARN              types.String `tfsdk:"kms_key_arn"`
	EncryptSnapshots       types.Bool   `tfsdk:"encrypt_snapshots"`
	CAGeneration           types.Int64  `tfsdk:"ca_generation"`
	DeletionProtection     types.Bool   `tfsdk:"deletion_protection"`
	Status                 types.String `tfsdk:"status"`
	ClusterEndpoint        types.List   `tfsdk:"cluster_endpoint"`
	ReaderEndpoint         types.List   `tfsdk:"reader_endpoint"`
	CACertificate          types.String `tfsdk:"ca_certificate"`
	Shards                 types.List   `tfsdk:"shards"`
}

// clusterModel is the resource.
type clusterModel struct {
	clusterFacts
	restoreModel
	memoryDBModel
	TagsAll           types.Map      `tfsdk:"tags_all"`
	NamePrefix        types.String   `tfsdk:"name_prefix"`
	SnapshotName      types.String   `tfsdk:"snapshot_name"`
	SnapshotURIs      types.List     `tfsdk:"snapshot_uris"`
	SkipUnsupported   types.Bool     `tfsdk:"skip_unsupported"`
	SkipIndexes       types.Bool     `tfsdk:"skip_unsupported_indexes"`
	AllowIncomplete   types.Bool     `tfsdk:"allow_incomplete"`
	Standby           types.Bool     `tfsdk:"standby"`
	FinalSnapshotName types.String   `tfsdk:"final_snapshot_name"`
	SkipFinalSnapshot types.Bool     `tfsdk:"skip_final_snapshot"`
	PreventDataLoss   types.Bool     `tfsdk:"prevent_data_loss"`
	Timeouts          timeouts.Value `tfsdk:"timeouts"`
}

type nodeModel struct {
	Name             string          `tfsdk:"name"`
	AvailabilityZone string          `tfsdk:"availability_zone"`
	Role             string          `tfsdk:"role"`
	CreateTime       types.String    `tfsdk:"create_time"`
	Endpoint         []endpointModel `tfsdk:"endpoint"`
}

type shardModel struct {
	Name     string      `tfsdk:"name"`
	Slots    string      `tfsdk:"slots"`
	NumNodes int64       `tfsdk:"num_nodes"`
	Nodes    []nodeModel `tfsdk:"nodes"`
}

// fill sets what the control plane says of a cluster.
func (m *clusterFacts) fill(ctx context.Context, r *wire.Resource[spec.Cluster], diags *diag.Diagnostics) {
	c, status := &r.Spec, clusterStatus(r, diags)
	m.ID, m.Name = types.StringValue(c.Name), types.StringValue(c.Name)
	m.Description = types.StringValue(c.Description)
	m.NumShards, m.NumReplicasPerShard = types.Int64Value(int64(c.NumShards)), types.Int64Value(int64(c.NumReplicasPerShard))
	m.NodeMemory = newSize(c.NodeMemory) // the same amount stays as it is written: sizeValue
	m.Port = types.Int64Value(int64(cmp.Or(fixedPort(c), status.ClusterEndpoint.Port)))
	m.ACLName, m.ParameterGroupName = types.StringValue(c.ACLName), types.StringValue(c.ParameterGroupName)
	m.DefaultUser = types.StringValue(c.DefaultUserName())
	m.Parameters = overridesValue(c.Parameters, m.Parameters)
	m.EngineVersion = types.StringValue(c.EngineVersion)
	m.UpgradePolicy = textOrNull(c.UpgradePolicy)
	m.EnginePatchVersion = types.StringValue(status.EnginePatchVersion)
	m.TLSEnabled, m.ClusterMode = types.BoolValue(c.TLSEnabled), types.StringValue(c.ClusterMode)
	m.SnapshotRetentionLimit = types.Int64Value(int64(c.SnapshotRetentionLimit))
	m.SnapshotWindow, m.MaintenanceWindow = types.StringValue(c.SnapshotWindow), types.StringValue(c.MaintenanceWindow)
	m.AvailabilityZones = setValue(ctx, c.AvailabilityZones, m.AvailabilityZones, diags)
	m.KMSKeyARN, m.EncryptSnapshots = textOrNull(c.KMSKeyARN), types.BoolValue(c.EncryptSnapshots)
	m.CAGeneration = types.Int64Value(int64(c.CAGeneration))
	m.DeletionProtection = types.BoolValue(c.Protected())
	m.Status = types.StringValue(string(status.Status))
	m.fillRegion(c, status.Region)
	m.CACertificate, m.CABundle = types.StringValue(status.CACertificate), caBundle(&status)
	m.ClusterEndpoint = listOf(ctx, endpointObject, endpoints(status.ClusterEndpoint), diags)
	m.ReaderEndpoint = listOf(ctx, endpointObject, endpoints(status.ReaderEndpoint), diags)
	m.Shards = listOf(ctx, shardObject, shards(status.Shards), diags)
}

// clusterStatus is what the reconciler says, or what follows when it says nothing.
func clusterStatus(r *wire.Resource[spec.Cluster], diags *diag.Diagnostics) spec.ClusterStatus {
	status := spec.ClusterStatus{Status: spec.Creating}
	if len(r.Status) > 0 {
		if err := json.Unmarshal(r.Status, &status); err != nil {
			diags.AddError("The status of cluster "+r.Spec.Name+" cannot be read", sentence(err.Error()))
		}
	}
	if r.Deleting != nil {
		status.Status = spec.Deleting
	}
	return status
}

func shards(all []spec.ShardStatus) []shardModel {
	out := []shardModel{}
	for _, s := range all {
		one := shardModel{Name: s.Name, Slots: s.Slots, NumNodes: int64(s.NumNodes), Nodes: []nodeModel{}}
		for _, n := range s.Nodes {
			node := nodeModel{Name: n.Name, AvailabilityZone: n.AvailabilityZone, Role: n.Role, Endpoint: endpoints(n.Endpoint)}
			if !n.CreateTime.IsZero() {
				node.CreateTime = types.StringValue(n.CreateTime.UTC().Format(time.RFC3339))
			}
			one.Nodes = append(one.Nodes, node)
		}
		out = append(out, one)
	}
	return out
}

// fill sets what the control plane says, and keeps what only the state knows.
func (m *clusterModel) fill(ctx context.Context, r *wire.Resource[spec.Cluster], diags *diag.Diagnostics) {
	imported, port := m.Name.IsNull(), m.Port
	engine, group := m.EngineVersion, m.ParameterGroupName
	m.clusterFacts.fill(ctx, r, diags)
	if m.Status.ValueString() == string(spec.Snapshotting) { // snapshots begin by themselves, and are no drift
		m.Status = types.StringValue(string(spec.Available))
	}
	fillTags(ctx, r.Spec.Tags, &m.Tags, &m.TagsAll, diags)
	m.fillRestore(&r.Spec, imported)
	if imported && r.Spec.Standby {
		m.Standby = types.BoolValue(true)
	}
	if spec.IsMemoryDBVersion(engine.ValueString()) {
		m.EngineVersion = engine
	}
	if groupOf(group.ValueString()) == r.Spec.ParameterGroupName {
		m.ParameterGroupName = group
	}
	switch {
	case imported && fixedPort(&r.Spec) == 0:
		m.Port = types.Int64Null() // -generate-config-out makes arguments of what is here
	case m.Port.ValueInt64() == 0 && port.ValueInt64() != 0:
		m.Port = port // there is no primary just now
	}
	m.NamePrefix = prefixOf(r.Spec.Name)
	m.SnapshotName = textOrNull(r.Spec.SnapshotName)
	switch uris := r.Spec.SnapshotURIs; {
	case len(uris) > 0:
		v, d := types.ListValueFrom(ctx, types.StringType, uris)
		diags.Append(d...)
		m.SnapshotURIs = v
	case m.SnapshotURIs.IsUnknown() || len(m.SnapshotURIs.Elements()) > 0:
		m.SnapshotURIs = types.ListNull(types.StringType)
	}
	if m.PreventDataLoss.IsNull() {
		m.PreventDataLoss = types.BoolValue(true) // imported
	}
}

// spec is the cluster that is asked for, with defaults, and what is wrong with it as
// far as that is known.
func (m *clusterModel) spec(config *clusterModel) (spec.Cluster, spec.Problems, attributes) {
	r := newReader()
	name, nameField := plannedName(r, m.Name, m.NamePrefix)
	c := spec.NewCluster(name)
	c.Description = r.text("description", m.Description)
	c.EngineVersion = engineOf(r.text("engine_version", m.EngineVersion))
	c.UpgradePolicy = r.text("upgrade_policy", m.UpgradePolicy)
	numShards := r.number("num_shards", m.NumShards, c.NumShards)
	c.NumShards = numShards
	c.NumReplicasPerShard = r.number("num_replicas_per_shard", m.NumReplicasPerShard, c.NumReplicasPerShard)
	var problems spec.Problems
	if text := r.text("node_memory", m.NodeMemory.StringValue); text != "" {
		var err error
		if c.NodeMemory, err = bytesize.Parse(text); err != nil {
			problems = append(problems, spec.Problem{Path: "node_memory", Message: err.Error()})
			c.NodeMemory = spec.MinNodeMemory
		}
	}
	if !config.Port.IsNull() {
		c.Port = r.number("port", m.Port, 0)
	}
	c.ACLName = r.text("acl_name", m.ACLName)
	if user := r.text("default_user", m.DefaultUser); user != "" { // an older control plane rejects the field, even if it is empty
		c.DefaultUser = &user
	}
	c.ParameterGroupName = groupOf(r.text("parameter_group_name", m.ParameterGroupName))
	c.Parameters = r.mapping("parameters", m.Parameters)
	c.TLSEnabled = r.truth("tls_enabled", m.TLSEnabled, c.TLSEnabled)
	c.ClusterMode = r.text("cluster_mode", m.ClusterMode)
	c.SnapshotRetentionLimit = r.number("snapshot_retention_limit", m.SnapshotRetentionLimit, 0)
	c.SnapshotWindow = r.text("snapshot_window", m.SnapshotWindow)
	c.MaintenanceWindow = r.text("maintenance_window", m.MaintenanceWindow)
	c.AvailabilityZones = r.texts("availability_zones", m.AvailabilityZones)
	c.Tags = r.tags(m.Tags, m.TagsAll)
	if m.DeletionProtection.ValueBool() { // an older control plane rejects the field, even if it is false
		c.DeletionProtection = new(true)
	}
	m.readKeys(r, &c)
	m.readMirror(r, &c)
	m.readRestore(r, &c)
	c.SnapshotName = r.text("snapshot_name", m.SnapshotName)
	c.SnapshotURIs = r.texts("snapshot_uris", m.SnapshotURIs)
	c.SkipUnsupported = m.SkipUnsupported.ValueBool()
	c.SkipUnsupportedIndexes = m.SkipIndexes.ValueBool()
	c.AllowIncomplete = m.AllowIncomplete.ValueBool()
	if len(c.SnapshotURIs) == 0 {
		c.SnapshotURIs = nil
	}
	c.Default()
	c.NumShards = numShards // Default takes 0 for an omitted value
	problems = append(problems, m.judge(r, &c)...)
	if final := r.text("final_snapshot_name", m.FinalSnapshotName); !m.FinalSnapshotName.IsNull() && !r.unknown["final_snapshot_name"] {
		if err := spec.CheckName(final); err != nil {
			problems = append(problems, spec.Problem{Path: "final_snapshot_name", Message: err.Error()})
		}
	}
	if m.SkipFinalSnapshot.ValueBool() && m.FinalSnapshotName.ValueString() != "" {
		problems = append(problems, spec.Problem{Path: "skip_final_snapshot", Message: "cannot be combined with final_snapshot_name"})
	}
	at := clusterAttributes(nameField, c.AvailabilityZones)
	if !none(config.SnapshotARNs) {
		at.renamed["snapshot_uris"] = path.Root("snapshot_arns")
	}
	if config.NodeMemory.IsNull() && !config.NodeType.IsNull() {
		at.renamed["node_memory"] = path.Root("node_type")
	}
	return c, problems, at
}

// judge are the problems of a cluster that are about what is known.
func (m *clusterModel) judge(r *reader, c *spec.Cluster) spec.Problems {
	problems := r.judge(c.Validate())
	// The windows' defaults follow from the name, and one from the other.
	if r.unknown["maintenance_window"] || r.unknown["name"] || r.unknown["name_prefix"] || m.Name.IsNull() || m.Name.IsUnknown() {
		kept := problems[:0]
		for _, p := range problems {
			if _, err := spec.ParseDailyWindow(c.SnapshotWindow); p.Path == "snapshot_window" && err == nil && m.MaintenanceWindow.ValueString() == "" {
				continue
			}
			kept = append(kept, p)
		}
		problems = kept
	}
	return problems
}

func clusterAttributes(nameField string, zones []string) attributes {
	return attributes{
		renamed: map[string]path.Path{"name": path.Root(nameField)},
		sets:    map[string][]string{"availability_zones": zones},
		maps:    map[string]bool{"tags": true, "parameters": true},
	}
}

// lossText is why a replacement is refused.
func lossText(what []string, configured bool) string {
	text := fmt.Sprintf("Changing %s replaces the cluster: this one would be deleted, and no lasting snapshot would keep its data. ", quoted(what))
	if slices.Contains(what, "port") {
		text += "Omit port to keep the current one. "
	}
	if configured {
		return text + "Its final_snapshot_name is in the configuration but not yet in the state, which Terraform uses when it deletes: apply that " +
			"first, then make this change."
	}
	return text + "Set final_snapshot_name and apply that, then make this change, with snapshot_name if the new cluster should start with the " +
		"data. Or set prevent_data_loss = false if the data may be lost."
}
