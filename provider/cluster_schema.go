package provider

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/hashicorp/terraform-plugin-framework-timeouts/resource/timeouts"
	"github.com/hashicorp/terraform-plugin-framework-validators/stringvalidator"
	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema/booldefault"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema/int64default"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema/listplanmodifier"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema/planmodifier"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema/stringdefault"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema/stringplanmodifier"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"github.com/redoubtdb/redoubt/control/spec"
)

// defaultDescription is what resources of the AWS provider have.
const defaultDescription = "Managed by Terraform"

// notEmpty refuses "", which would be another way to leave a value out.
var notEmpty = []validator.String{stringvalidator.LengthAtLeast(1)}

// clusterTimeout bounds the waiting for a change of a cluster: a restore takes as long
// as its data is large.
const clusterTimeout = 2 * time.Hour

// Schema implements resource.Resource.
func (r *clusterResource) Schema(ctx context.Context, _ resource.SchemaRequest, resp *resource.SchemaResponse) {
	attributes := nameAttributes("cluster")
	for _, more := range []map[string]schema.Attribute{clusterArguments(), shardArguments(), clusterKeys(), regionAttributes(), clusterSource(), restoreAttributes(), memoryDBArguments(), clusterComputed()} {
		for name, a := range more {
			attributes[name] = a
		}
	}
	resp.Schema = schema.Schema{
		MarkdownDescription: "A cluster: one or more shards, each with a primary and its replicas, which the control plane places on hosts in different availability zones and replaces " +
			"when they fail. All arguments can be changed in place except: " + quoted(spec.Replaces) + ". Disabling `cluster_mode` also replaces the cluster.",
		Attributes: attributes,
		Blocks: map[string]schema.Block{"timeouts": timeouts.Block(ctx, timeouts.Opts{
			Create: true, Update: true, Delete: true,
			CreateDescription: timeoutText("creation or restore") + " A timeout is reported as a warning, because an error would taint the resource. To fail the apply without tainting, add a postcondition on `status`.",
			UpdateDescription: timeoutText("an update") + " In cluster mode, the default is `" + shortDuration(reshardTimeout) + "`.",
			DeleteDescription: "How long to wait for deletion, including any final snapshot. Default `" + shortDuration(clusterTimeout) + "`.",
		})},
	}
}

func timeoutText(what string) string {
	return "How long to wait for " + what + ". Default `" + shortDuration(clusterTimeout) + "`. After a timeout the operation continues, and the next apply waits for it."
}

// shortDuration is a duration of whole minutes as people write it.
func shortDuration(d time.Duration) string { return fmt.Sprintf("%dm", int(d.Minutes())) }

func quoted(names []string) string { return "`" + strings.Join(names, "`, `") + "`" }

// clusterArguments are those that change in place, and those that a cluster has once
// and for all.
func clusterArguments() map[string]schema.Attribute {
	keep := []planmodifier.String{stringplanmodifier.UseStateForUnknown()}
	return map[string]schema.Attribute{
		"description": schema.StringAttribute{Optional: true, Computed: true, Default: stringdefault.StaticString(defaultDescription),
			MarkdownDescription: "Description of the cluster."},
		"num_replicas_per_shard": schema.Int64Attribute{Optional: true, Computed: true, Default: int64default.StaticInt64(1),
			MarkdownDescription: fmt.Sprintf("Number of replicas per shard, not counting the primary: 0 to %d. Default 1.", spec.MaxReplicas)},
		"node_memory": schema.StringAttribute{Optional: true, Computed: true, CustomType: sizeType{},
			MarkdownDescription: "Total memory of each node, such as `2GiB`. Either this or `node_type` is required."},
		"port": schema.Int64Attribute{Optional: true, Computed: true,
			MarkdownDescription: "Port that clients connect to. Default: any port that is free on the hosts. Cannot be changed in place."},
		"acl_name": schema.StringAttribute{Required: true,
			MarkdownDescription: "Name of the ACL whose users may log in. `open-access` allows all clients without a password."},
		"parameter_group_name": schema.StringAttribute{Validators: notEmpty, Optional: true, Computed: true, Default: stringdefault.StaticString(spec.DefaultParameterGroup),
			MarkdownDescription: "Name of the parameter group that configures the nodes. Default `default`."},
		"engine_version": schema.StringAttribute{Validators: notEmpty, Optional: true, Computed: true, PlanModifiers: keep,
			MarkdownDescription: "Engine version, which must be installed on a host. An upgrade is rolled out one node at a time. Until it is finalized, " +
				"setting the previous version rolls it back. Default: the newest version that is installed on enough hosts when the cluster " +
				"is created. A MemoryDB version, such as `7.1`, is treated as unset."},
		"upgrade_policy": schema.StringAttribute{Validators: notEmpty, Optional: true, Computed: true, PlanModifiers: keep,
			MarkdownDescription: "`pinned` keeps `redoubt server` from upgrading the cluster after its machines; use it if you set `engine_version`. " +
				"Unset means `automatic`. Removing the argument keeps the current value."},
		"tls_enabled": schema.BoolAttribute{Optional: true, Computed: true, Default: booldefault.StaticBool(true),
			MarkdownDescription: "Whether clients connect over TLS. Default true. Cannot be changed in place."},
		"snapshot_retention_limit": schema.Int64Attribute{Optional: true, Computed: true, Default: int64default.StaticInt64(0),
			MarkdownDescription: "Days to retain automatic snapshots, at most 35. The default, 0, disables them."},
		"snapshot_window": schema.StringAttribute{Validators: notEmpty, Optional: true, Computed: true, PlanModifiers: keep,
			MarkdownDescription: "Daily UTC window for automatic snapshots, such as `05:00-09:00`. Must not overlap `maintenance_window`. Default: one hour at night."},
		"maintenance_window": schema.StringAttribute{Validators: notEmpty, Optional: true, Computed: true, PlanModifiers: keep,
			MarkdownDescription: "Weekly UTC window, such as `sun:23:00-mon:01:30`. It is accepted for compatibility with `aws_memorydb_cluster`: upgrades, changes and " +
				"repairs do not wait for it. A plan warns of that unless `upgrade_policy` is `pinned`, which prevents automatic upgrades. Default: one hour at night."},
		"availability_zones": schema.SetAttribute{Optional: true, ElementType: types.StringType,
			MarkdownDescription: "Availability zones in which nodes may be placed. Default: all zones that have hosts."},
		"tags":     schema.MapAttribute{Optional: true, ElementType: types.StringType, MarkdownDescription: "Tags."},
		"tags_all": tagsAll,
		"final_snapshot_name": schema.StringAttribute{Validators: notEmpty, Optional: true,
			MarkdownDescription: "Name of a snapshot to create when the cluster is deleted. Apply it before you plan the deletion, because Terraform deletes " +
				"using the value in the state. Default: the control plane chooses a name, and keeps that snapshot for 7 days."},
		"skip_final_snapshot": schema.BoolAttribute{Optional: true,
			MarkdownDescription: "Delete or replace the cluster without a final snapshot, which cannot be undone. Apply it before you plan the deletion. Default false."},
		"parameters":          parametersAttribute(),
		"default_user":        defaultUserAttribute(),
		"deletion_protection": protectionAttribute(),
		"prevent_data_loss": schema.BoolAttribute{Optional: true, Computed: true, Default: booldefault.StaticBool(true),
			MarkdownDescription: "Reject plans that replace the cluster without a `final_snapshot_name`, or that replace a " +
				"cluster that became available after its creation failed. Default true. The provider cannot see replacements " +
				"forced by `-replace` or `replace_triggered_by`. Those leave a final snapshot, and `deletion_protection` or `lifecycle.prevent_destroy` prevents them."},
	}
}

// clusterSource are the arguments that only say how a cluster begins.
func clusterSource() map[string]schema.Attribute {
	return map[string]schema.Attribute{
		"snapshot_name": schema.StringAttribute{Validators: notEmpty, Optional: true, Computed: true,
			MarkdownDescription: "Snapshot to restore into the new cluster, which may have any number of shards. Removing it later has no effect; changing it replaces the cluster.",
			PlanModifiers:       []planmodifier.String{stringplanmodifier.UseStateForUnknown()}},
		"skip_unsupported": schema.BoolAttribute{Optional: true,
			MarkdownDescription: "Skip unsupported data in `snapshot_uris` or `snapshot_arns`, such as values of module types. An event lists what was " +
				"skipped. Changing it later has no effect."},
		"skip_unsupported_indexes": schema.BoolAttribute{Optional: true,
			MarkdownDescription: "Like `skip_unsupported`, for search indexes only: no key is skipped."},
		"allow_incomplete": schema.BoolAttribute{Optional: true,
			MarkdownDescription: "Load `snapshot_uris` or `snapshot_arns` even if they hold only some shards of a cluster, which is refused " +
				"otherwise. Changing it later has no effect."},
		"snapshot_uris": schema.ListAttribute{Optional: true, Computed: true, ElementType: types.StringType,
			MarkdownDescription: "RDB files to load into the new cluster, such as `s3://bucket/dump.rdb`, in a bucket that the control plane can read. Conflicts with `snapshot_name`.",
			PlanModifiers:       []planmodifier.List{listplanmodifier.UseStateForUnknown()}},
	}
}

func clusterComputed() map[string]schema.Attribute {
	return map[string]schema.Attribute{
		"status":               schema.StringAttribute{Computed: true, MarkdownDescription: statusText},
		"engine_patch_version": schema.StringAttribute{Computed: true, MarkdownDescription: patchText},
		"ca_certificate": schema.StringAttribute{Computed: true, MarkdownDescription: authorityText,
			PlanModifiers: []planmodifier.String{stringplanmodifier.UseStateForUnknown()}},
		"cluster_endpoint": schema.ListNestedAttribute{Computed: true, MarkdownDescription: endpointText,
			NestedObject: schema.NestedAttributeObject{Attributes: endpointAttributes()}},
		"reader_endpoint": schema.ListNestedAttribute{Computed: true, MarkdownDescription: readerText,
			NestedObject: schema.NestedAttributeObject{Attributes: endpointAttributes()}},
		"shards": schema.ListNestedAttribute{Computed: true, MarkdownDescription: "The cluster's shards.",
			NestedObject: schema.NestedAttributeObject{Attributes: map[string]schema.Attribute{
				"name":      schema.StringAttribute{Computed: true, MarkdownDescription: "Name, such as `0001`. Names are not reused, so resharding can leave gaps."},
				"slots":     schema.StringAttribute{Computed: true, MarkdownDescription: "Slots, such as `0-16383` or `0-99,8192-9000`."},
				"num_nodes": schema.Int64Attribute{Computed: true, MarkdownDescription: "Number of nodes in the shard."},
				"nodes": schema.ListNestedAttribute{Computed: true, MarkdownDescription: "The shard's nodes.",
					NestedObject: schema.NestedAttributeObject{Attributes: map[string]schema.Attribute{
						"name":              schema.StringAttribute{Computed: true, MarkdownDescription: "Name, such as `shop-0001-001`."},
						"availability_zone": schema.StringAttribute{Computed: true, MarkdownDescription: "Availability zone of the node's host."},
						"role":              schema.StringAttribute{Computed: true, MarkdownDescription: "`primary`, `replica` or `loading`."},
						"create_time":       schema.StringAttribute{Computed: true, MarkdownDescription: "When the node was created."},
						"endpoint": schema.ListNestedAttribute{Computed: true, MarkdownDescription: "The node's own address, as a list with one element.",
							NestedObject: schema.NestedAttributeObject{Attributes: endpointAttributes()}},
					}}},
			}}},
	}
}

const (
	statusText = "`creating`, `available`, `modifying`, `deleting` or `create-failed`. During a snapshot the data source reports " +
		"`snapshotting`, while the resource stays `available` so that plans stay empty."
	authorityText = "The CA certificate (PEM) with which clients verify the nodes. It contains two certificates during a rotation, and is empty without TLS."
	patchText     = "The oldest engine version that a node is running."
)

// The types of what is computed.
var (
	nodeObject = map[string]attr.Type{
		"name": types.StringType, "availability_zone": types.StringType, "role": types.StringType, "create_time": types.StringType,
		"endpoint": types.ListType{ElemType: types.ObjectType{AttrTypes: endpointObject}},
	}
	shardObject = map[string]attr.Type{
		"name": types.StringType, "slots": types.StringType, "num_nodes": types.Int64Type,
		"nodes": types.ListType{ElemType: types.ObjectType{AttrTypes: nodeObject}},
	}
)
