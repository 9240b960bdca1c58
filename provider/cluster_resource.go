package provider

import (
	"context"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/tfsdk"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
)

// clusterResource is redoubt_cluster.
type clusterResource struct{ connection }

// Metadata implements resource.Resource.
func (r *clusterResource) Metadata(_ context.Context, _ resource.MetadataRequest, resp *resource.MetadataResponse) {
	resp.TypeName = "redoubt_cluster"
}

func (r *clusterResource) remote() *remote[spec.Cluster, spec.Cluster] {
	return &remote[spec.Cluster, spec.Cluster]{
		c: r.Client, kind: wire.Clusters, what: "Cluster", all: &r.Clusters.Resources,
		input: func(c spec.Cluster) spec.Cluster { return c },
	}
}

// Create implements resource.Resource.
func (r *clusterResource) Create(ctx context.Context, req resource.CreateRequest, resp *resource.CreateResponse) {
	ctx = withWarnings(ctx, &resp.Diagnostics)
	var plan, config clusterModel
	resp.Diagnostics.Append(req.Plan.Get(ctx, &plan)...)
	resp.Diagnostics.Append(req.Config.Get(ctx, &config)...)
	timeout, d := plan.Timeouts.Create(ctx, clusterTimeout)
	resp.Diagnostics.Append(d...)
	if resp.Diagnostics.HasError() || !r.there(&resp.Diagnostics) {
		return
	}
	plan.Name = types.StringValue(nameFor(plan.Name, plan.NamePrefix))
	asked, problems, at := plan.spec(&config)
	if len(problems) > 0 {
		at.problems(&resp.Diagnostics, "Invalid cluster", problems)
		return
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	remote := r.remote()
	remote.incomparable = []string{spec.FieldDefaultsVersion, "inherit"}
	asked.PlainSnapshots = !config.EncryptSnapshots.IsNull() && !asked.EncryptSnapshots
	if asked.KMSKeyARN == "" {
		remote.incomparable = append(remote.incomparable, "kms_key_arn")
	}
	if asked.EngineVersion == "" {
		remote.incomparable = append(remote.incomparable, "engine_version")
	}
	if config.EncryptSnapshots.IsNull() || asked.RestoreFrom != "" && asked.KMSKeyARN == "" {
		remote.incomparable = append(remote.incomparable, "encrypt_snapshots")
	}
	if config.hasSourceCluster() && len(asked.Parameters) == 0 {
		remote.incomparable = append(remote.incomparable, "parameters")
		if !config.Parameters.IsNull() {
			asked.Parameters = map[string]string{} // nil would ask for the source's
		}
	}
	if asked.RestoreIsRelative() {
		remote.incomparable = append(remote.incomparable, "restore_at")
	} else {
		asked.FixRestore(time.Now()) // as the control plane writes it
	}
	made, err := whileHostsRegister(ctx, r.Client, func() (*wire.Resource[spec.Cluster], error) {
		made, _, err := remote.create(ctx, asked.Name, asked)
		return made, err
	})
	if err != nil {
		at.errored(&resp.Diagnostics, "Cluster "+asked.Name+" was not created", err)
		return
	}
	// From here on it is in the state, whatever happens.
	plan.keep(ctx, made, &resp.State, &resp.Diagnostics)
	if now := remote.finish(ctx, asked.Name, made.Operation, resp.Private, &resp.Diagnostics, creation); now != nil {
		warnOfAdoption(now, &resp.Diagnostics)
		now = r.completeStandby(ctx, now, &resp.Diagnostics)
		plan.keep(ctx, now, &resp.State, &resp.Diagnostics)
	}
}

// keep writes what a plan has become of into the state. What the plan had said stays.
func (m *clusterModel) keep(ctx context.Context, now *wire.Resource[spec.Cluster], state *tfsdk.State, diags *diag.Diagnostics) {
	next := *m
	next.fill(ctx, now, diags)
	keepPlanned(m, &next)
	diags.Append(state.Set(ctx, &next)...)
}

// Read implements resource.Resource.
func (r *clusterResource) Read(ctx context.Context, req resource.ReadRequest, resp *resource.ReadResponse) {
	var state clusterModel
	resp.Diagnostics.Append(req.State.Get(ctx, &state)...)
	if resp.Diagnostics.HasError() || !r.there(&resp.Diagnostics) {
		return
	}
	if now := r.remote().read(ctx, state.ID, resp); now != nil {
		settle(ctx, r.Client, req.Private, resp)
		noteUnreached(ctx, resp.Private, now, isUnreached(ctx, req.Private, &resp.Diagnostics), &resp.Diagnostics)
		notePorts(ctx, resp.Private, &state, now, &resp.Diagnostics)
		state.fill(ctx, now, &resp.Diagnostics)
		warnOfInheritance(now, r.bothRegions, &resp.Diagnostics)
		resp.Diagnostics.Append(resp.State.Set(ctx, &state)...)
	}
}

// Update implements resource.Resource.
func (r *clusterResource) Update(ctx context.Context, req resource.UpdateRequest, resp *resource.UpdateResponse) {
	ctx = withWarnings(ctx, &resp.Diagnostics)
	var state, plan, config clusterModel
	resp.Diagnostics.Append(req.State.Get(ctx, &state)...)
	resp.Diagnostics.Append(req.Plan.Get(ctx, &plan)...)
	resp.Diagnostics.Append(req.Config.Get(ctx, &config)...)
	timeout, d := plan.Timeouts.Update(ctx, plan.updateTimeout())
	resp.Diagnostics.Append(d...)
	if resp.Diagnostics.HasError() || !r.there(&resp.Diagnostics) {
		return
	}
	name := state.Name.ValueString()
	base, _, _ := state.spec(&config)
	mine, problems, at := plan.spec(&config)
	if len(problems) > 0 {
		at.problems(&resp.Diagnostics, "Invalid cluster", problems)
		return
	}
	// What a cluster began with is no part of a change.
	base.Name, mine.Name = name, name
	mine.Port = base.Port
	mine.SnapshotName, mine.SnapshotURIs, mine.SkipUnsupported = base.SnapshotName, base.SnapshotURIs, base.SkipUnsupported
	mine.SkipUnsupportedIndexes, mine.AllowIncomplete = base.SkipUnsupportedIndexes, base.AllowIncomplete
	mine.KeepRestore(&base)
	mine.Standby = base.Standby
	remote := r.remote()
	if base.Protected() && !mine.Protected() {
		mine, remote.input = explicitProtection(mine), explicitProtection
	}
	if input := remote.input; base.DefaultUser != nil && mine.DefaultUser == nil {
		mine, remote.input = explicitDefaultUser(mine), func(c spec.Cluster) spec.Cluster { return explicitDefaultUser(input(c)) }
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	changed, err := whileHostsRegister(ctx, r.Client, func() (*wire.Resource[spec.Cluster], error) {
		if err := r.settleEngines(ctx, &base, &mine); err != nil {
			return nil, err
		}
		if err := r.settleFirstKey(ctx, &plan, &base, &mine); err != nil {
			return nil, err
		}
		return remote.change(ctx, name, base, mine)
	})
	if err != nil {
		at.errored(&resp.Diagnostics, "Cluster "+name+" was not changed", err)
		return
	}
	operation := changed.Operation
	if operation == "" {
		operation = pendingOperation(ctx, req.Private, &resp.Diagnostics)
	}
	if now := remote.finish(ctx, name, operation, resp.Private, &resp.Diagnostics, modification); now != nil {
		noteUnreached(ctx, resp.Private, now, resp.Diagnostics.HasError(), &resp.Diagnostics)
		plan.keep(ctx, now, &resp.State, &resp.Diagnostics)
	}
}
