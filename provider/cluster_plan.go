package provider

import (
	"context"
	"encoding/json"
	"reflect"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"github.com/redoubtdb/redoubt/control/spec"
)

// ValidateConfig implements resource.ResourceWithValidateConfig.
func (r *clusterResource) ValidateConfig(ctx context.Context, req resource.ValidateConfigRequest, resp *resource.ValidateConfigResponse) {
	var m clusterModel
	resp.Diagnostics.Append(req.Config.Get(ctx, &m)...)
	if resp.Diagnostics.HasError() {
		return
	}
	attributes{}.problems(&resp.Diagnostics, "Invalid cluster", append(m.refused(false), translate(&m, &m)...))
	_, problems, at := m.spec(&m)
	at.problems(&resp.Diagnostics, "Invalid cluster", problems)
}

// ModifyPlan implements resource.ResourceWithModifyPlan.
func (r *clusterResource) ModifyPlan(ctx context.Context, req resource.ModifyPlanRequest, resp *resource.ModifyPlanResponse) {
	var state, plan, config clusterModel
	exists, stays := !req.State.Raw.IsNull(), !req.Plan.Raw.IsNull()
	if exists {
		resp.Diagnostics.Append(req.State.Get(ctx, &state)...)
	}
	if stays {
		r.planTags(ctx, &req.Plan, &resp.Diagnostics)
		resp.Diagnostics.Append(req.Plan.Get(ctx, &plan)...)
		resp.Diagnostics.Append(req.Config.Get(ctx, &config)...)
		attributes{}.problems(&resp.Diagnostics, "Invalid cluster", append(config.refused(true), translate(&config, &plan)...))
		planMode(&state, &plan, &config)
	}
	if resp.Diagnostics.HasError() {
		return
	}
	switch {
	case !stays:
		r.planDelete(ctx, &state, &resp.Diagnostics)
		return
	case !exists:
		planNew(&plan, &config)
		r.checkTainted(ctx, &plan, resp.Private, &resp.Diagnostics)
	default:
		pending := pendingOperation(ctx, req.Private, &resp.Diagnostics) != "" || isUnreached(ctx, req.Private, &resp.Diagnostics)
		observed := observedPorts(ctx, req.Private, &resp.Diagnostics)
		warnOfPort(&state, &config, observed, &resp.Diagnostics)
		warnOfClusterMode(&state, &plan, &config, &resp.Diagnostics)
		planRegion(&state, &plan, &resp.Diagnostics)
		replaced := planChange(&state, &plan, &config, observed, pending)
		resp.RequiresReplace = append(resp.RequiresReplace, replaced...)
		r.planReplace(ctx, &state, &plan, replaced, &resp.Diagnostics)
		if len(replaced) > 0 && hasData(&state) {
			resp.Diagnostics.Append(resp.Private.SetKey(ctx, replacingKey, []byte("true"))...)
		}
	}
	if asked, problems, at := plan.spec(&config); len(problems) > 0 {
		at.problems(&resp.Diagnostics, "Invalid cluster", problems)
	} else if !exists {
		r.checkSource(ctx, &asked, at, &resp.Diagnostics)
		r.checkPort(ctx, asked.Port, &resp.Diagnostics)
	} else if len(resp.RequiresReplace) == 0 {
		at.problems(&resp.Diagnostics, "Invalid change", r.goesBack(ctx, &state, asked.EngineVersion, &resp.Diagnostics))
		at.problems(&resp.Diagnostics, "Invalid change", authorityGoesBack(&state, &plan))
	}
	r.checkNetwork(ctx, &state, &plan, &resp.Diagnostics)
	warnOfAutomaticUpgrades(&plan, &config, &resp.Diagnostics)
	resp.Diagnostics.Append(resp.Plan.Set(ctx, &plan)...)
	if exists && r.session != nil {
		base, _, _ := state.spec(&config)
		mine, _, _ := plan.spec(&config)
		r.remote().warnOfUpdate(ctx, state.ID.ValueString(), base, mine, resp)
	}
}

// planNew completes the plan of a new cluster by what follows from what is known. Its id
// is not part of that, though it is the name: what refers to it waits for the cluster.
func planNew(plan, config *clusterModel) {
	if config.RestoreFrom.IsNull() {
		plan.RestoredTo = types.StringNull()
	}
	if config.DeletionProtection.IsNull() {
		plan.DeletionProtection = types.BoolValue(false)
	}
	if config.DefaultUser.IsNull() {
		plan.DefaultUser = types.StringValue("")
	}
	if config.Parameters.IsNull() && !config.hasSourceCluster() { // or the control plane chooses them
		plan.Parameters = types.MapNull(types.StringType)
	}
	if config.UpgradePolicy.IsNull() {
		plan.UpgradePolicy = types.StringNull()
	}
	if config.MirrorStore.IsNull() {
		plan.MirrorStore = types.StringNull()
	}
	if config.MirrorRetention.IsNull() {
		plan.MirrorRetention = types.StringNull()
	}
	if config.SnapshotName.IsNull() {
		plan.SnapshotName = types.StringNull()
	}
	if config.SnapshotURIs.IsNull() {
		plan.SnapshotURIs = types.ListNull(types.StringType)
	}
	if plan.Name.IsUnknown() {
		return
	}
	if config.NamePrefix.IsNull() {
		plan.NamePrefix = prefixOf(plan.Name.ValueString())
	}
	if config.MaintenanceWindow.IsUnknown() || config.SnapshotWindow.IsUnknown() {
		return
	}
	with := spec.NewCluster(plan.Name.ValueString())
	with.MaintenanceWindow, with.SnapshotWindow = config.MaintenanceWindow.ValueString(), config.SnapshotWindow.ValueString()
	with.Default()
	plan.MaintenanceWindow, plan.SnapshotWindow = types.StringValue(with.MaintenanceWindow), types.StringValue(with.SnapshotWindow)
}

// goesBack reports an engine that the cluster cannot go back to; "" is one that is not
// known yet. How far it was begun with the newer one, the control plane knows; if that
// cannot be asked now, an apply reports it. A possible rollback gets a warning.
func (r *clusterResource) goesBack(ctx context.Context, state *clusterModel, engine string, diags *diag.Diagnostics) spec.Problems {
	was := state.EngineVersion.ValueString()
	if engine == "" || r.session == nil || spec.CheckEngineVersion(engine) != nil || spec.CompareEngines(engine, was) >= 0 {
		return nil
	}
	name := state.ID.ValueString()
	var status spec.ClusterStatus
	if now, err := r.Clusters.Get(ctx, name); err != nil || len(now.Status) > 0 && json.Unmarshal(now.Status, &status) != nil {
		warnOfRollback(name, was, engine, diags)
		return nil
	}
	problems := status.CheckEngine(engine)
	if begun := len(spec.CheckEngineFloor(status.EngineVersion, engine)) > 0; begun && len(problems) == 0 {
		warnOfRollback(name, status.EngineVersion, engine, diags)
	}
	return problems
}

// planReplace refuses a replacement that loses data.
func (r *clusterResource) planReplace(ctx context.Context, state, plan *clusterModel, replaced path.Paths, diags *diag.Diagnostics) {
	if len(replaced) == 0 || refuseProtected(state, "replace", diags) || !hasData(state) {
		return
	}
	if final := state.FinalSnapshotName.ValueString(); final != "" {
		r.checkFinal(ctx, final, diags)
		return
	}
	if !plan.PreventDataLoss.IsUnknown() && !plan.PreventDataLoss.ValueBool() {
		return
	}
	var what []string
	for _, p := range replaced {
		what = append(what, p.String())
	}
	for _, p := range replaced {
		diags.AddAttributeError(p, "The cluster's data would be lost", lossText(what, !plan.FinalSnapshotName.IsNull()))
	}
}

// hasData reports whether there is something to lose that is not lost anyway.
func hasData(state *clusterModel) bool {
	switch spec.Phase(state.Status.ValueString()) {
	case spec.Deleting, spec.CreateFailed:
		return false
	}
	return true
}

// planChange completes the plan of a change by what it cannot move, and returns the
// attributes for which the cluster must be replaced. observed: see notePorts. pending:
// there is an operation that an earlier apply did not wait for, or a spec that is not reached.
func planChange(state, plan, config *clusterModel, observed []int64, pending bool) path.Paths {
	if !plan.NodeMemory.Equal(state.NodeMemory) && plan.NodeMemory.sameAs(state.NodeMemory) {
		plan.NodeMemory = state.NodeMemory
	}
	plan.RestoredTo = state.RestoredTo
	if config.DeletionProtection.IsNull() {
		plan.DeletionProtection = state.DeletionProtection
	}
	if config.DefaultUser.IsNull() {
		plan.DefaultUser = state.DefaultUser
	}
	if config.Parameters.IsNull() {
		plan.Parameters = state.Parameters
	}
	planFirstKey(state, plan, config)
	asksForPort := !config.Port.IsNull() && isWish(config.Port, observed)
	if !config.Port.IsNull() && !asksForPort && !state.Port.IsNull() {
		plan.Port = state.Port
	}
	replaced := replacedBy(state, plan, config, asksForPort)
	moves := pending || len(replaced) > 0
	for _, v := range [][2]attr.Value{
		{state.NumShards, plan.NumShards},
		{state.ClusterMode, plan.ClusterMode},
		{state.NumReplicasPerShard, plan.NumReplicasPerShard},
		{state.NodeMemory, plan.NodeMemory},
		{state.ParameterGroupName, plan.ParameterGroupName},
		{state.Parameters, plan.Parameters},
		{state.EngineVersion, plan.EngineVersion},
		{state.AvailabilityZones, plan.AvailabilityZones},
		{state.KMSKeyARN, plan.KMSKeyARN},
		{state.EncryptSnapshots, plan.EncryptSnapshots},
		{state.CAGeneration, plan.CAGeneration},
	} {
		moves = moves || !v[0].Equal(v[1])
	}
	if pending || !hasData(state) {
		plan.Status = types.StringUnknown()
		plan.Shards = types.ListUnknown(types.ObjectType{AttrTypes: shardObject})
		plan.EnginePatchVersion = types.StringUnknown()
		plan.CACertificate = types.StringUnknown()
	}
	if !plan.CAGeneration.Equal(state.CAGeneration) {
		plan.CACertificate = types.StringUnknown()
	}
	if plan.CACertificate.IsUnknown() {
		plan.CABundle = types.StringUnknown()
	}
	if !moves {
		plan.Shards, plan.EnginePatchVersion = state.Shards, state.EnginePatchVersion
	}
	planEndpoints(state, plan, config, moves, len(replaced) > 0)
	if moves {
		planReaders(plan)
	}
	freshWindow(state, plan, config)
	if same := *plan; !moves {
		same.Status, same.ClusterEndpoint, same.ReaderEndpoint = state.Status, state.ClusterEndpoint, state.ReaderEndpoint
		if config.Port.IsNull() {
			same.Port = state.Port
		}
		if reflect.DeepEqual(same, *state) {
			*plan = same // nothing but the way in which an amount is written
		}
	}
	return replaced
}

// freshWindow lets the control plane choose another snapshot window when the one that
// it had chosen overlaps a new maintenance window.
func freshWindow(state, plan, config *clusterModel) {
	if !config.SnapshotWindow.IsNull() || plan.MaintenanceWindow.Equal(state.MaintenanceWindow) {
		return
	}
	if plan.MaintenanceWindow.IsUnknown() {
		plan.SnapshotWindow = types.StringUnknown()
		return
	}
	weekly, err1 := spec.ParseWeeklyWindow(plan.MaintenanceWindow.ValueString())
	daily, err2 := spec.ParseDailyWindow(state.SnapshotWindow.ValueString())
	if err1 == nil && err2 == nil && weekly.Overlaps(daily) {
		plan.SnapshotWindow = types.StringUnknown()
	}
}

// none reports whether a value is null or a list without elements.
func none(v attr.Value) bool {
	l, ok := v.(types.List)
	return v.IsNull() || ok && !l.IsUnknown() && len(l.Elements()) == 0
}

// replacedBy are the attributes that only a new cluster can have as planned.
func replacedBy(state, plan, config *clusterModel, asksForPort bool) path.Paths {
	paths := restoredAnew(&state.restoreModel, &plan.restoreModel)
	for _, a := range []struct {
		name           string
		was, is, given attr.Value
	}{
		{"name", state.Name, plan.Name, config.Name},
		{"name_prefix", state.NamePrefix, plan.NamePrefix, config.NamePrefix},
		{"tls_enabled", state.TLSEnabled, plan.TLSEnabled, config.TLSEnabled},
		{"snapshot_name", state.SnapshotName, plan.SnapshotName, config.SnapshotName},
		{"snapshot_uris", state.SnapshotURIs, plan.SnapshotURIs, config.SnapshotURIs},
	} {
		if none(a.was) && none(a.is) {
			continue
		}
		chosen := a.given.IsNull() && a.is.IsUnknown() // not asked for: it is as it is
		if !chosen && !a.is.Equal(a.was) {
			paths = append(paths, path.Root(a.name))
		}
	}
	if state.inClusterMode() && !plan.inClusterMode() {
		paths = append(paths, path.Root("cluster_mode"))
	}
	if asksForPort && !plan.Port.Equal(state.Port) {
		paths = append(paths, path.Root("port"))
	}
	switch spec.Phase(state.Status.ValueString()) {
	case spec.Deleting, spec.CreateFailed:
		paths = append(paths, path.Root("status"))
	}
	return paths
}
