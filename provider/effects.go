package provider

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-go/tftypes"

	"github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
)

// withoutEffects are the fields for which a plan needs no dry run: they disrupt nothing, or no update sends them.
var withoutEffects = append([]string{"tags", "description", "snapshot_window", "maintenance_window", "deletion_protection", "upgrade_policy",
	"standby", "skip_unsupported", "skip_unsupported_indexes", "allow_incomplete"}, spec.Replaces...)

// warnOfUpdate adds the control plane's dry run to the finished plan of an update. It never fails the plan, because the
// same apply may first create what the update needs.
func (r *remote[In, Out]) warnOfUpdate(ctx context.Context, name string, base, mine In, resp *resource.ModifyPlanResponse) {
	if len(resp.RequiresReplace) > 0 || resp.Diagnostics.HasError() {
		return
	}
	before, _ := members(base) // specs always encode
	after, _ := members(mine)
	fields := mergePatch(before, after)
	maps.DeleteFunc(fields, func(field string, _ any) bool { return slices.Contains(withoutEffects, field) })
	unchecked := dropUnknown(fields, resp.Plan.Raw)
	if names, ok := fields["user_names"].([]any); ok {
		listed, _ := before["user_names"].([]any)
		fields["user_names"] = slices.DeleteFunc(names, func(user any) bool { return !slices.Contains(listed, user) && r.lacksUser(ctx, fmt.Sprint(user)) })
	}
	for len(fields) > 0 {
		plan, err := r.all.PlanPatch(ctx, name, 0, fields)
		if err == nil {
			warnOfEffects(r.what+" "+name, plan, &resp.Diagnostics)
			break
		}
		if unchecked = append(unchecked, err.Error()); !dropInvalid(fields, err) {
			break
		}
	}
	if len(unchecked) > 0 {
		resp.Diagnostics.AddWarning(r.what+" "+name+": some effects of this change are unknown",
			"The plan may not show everything that restarts, closes or is lost:\n- "+strings.Join(unchecked, "\n- "))
	}
}

func (r *remote[In, Out]) lacksUser(ctx context.Context, name string) bool {
	_, err := r.c.Users.Get(ctx, name)
	return isGone(err)
}

// mergePatch returns the JSON merge patch that turns one object into another.
func mergePatch(before, after map[string]any) map[string]any {
	patch := map[string]any{}
	for name := range union(before, after) {
		was, wasObject := before[name].(map[string]any)
		is, isObject := after[name].(map[string]any)
		switch {
		case reflect.DeepEqual(before[name], after[name]):
		case wasObject || isObject:
			patch[name] = mergePatch(was, is)
		case before[name] == true: // a spec omits false, and null would ask for the default
			patch[name] = false
		default:
			patch[name] = after[name]
		}
	}
	return patch
}

// dropUnknown removes the fields whose planned values are not known yet, and describes them.
func dropUnknown(fields map[string]any, plan tftypes.Value) (dropped []string) {
	var planned map[string]tftypes.Value
	_ = plan.As(&planned) // it is an object
	for _, attribute := range slices.Sorted(maps.Keys(planned)) {
		field := attribute
		if attribute == "parameter" { // a group's blocks
			field = "parameters"
		}
		if _, changes := fields[field]; changes && !planned[attribute].IsFullyKnown() {
			delete(fields, field)
			dropped = append(dropped, attribute+" is known only during the apply")
		}
	}
	return dropped
}

// dropInvalid removes the fields that the control plane has refused, and reports whether there were any.
func dropInvalid(fields map[string]any, err error) bool {
	count := len(fields)
	if invalid, ok := errors.AsType[*client.InvalidError](err); ok {
		for _, p := range invalid.Fields {
			delete(fields, root(p.Path))
		}
	}
	return len(fields) < count
}

// warnOfEffects names the resource in the summary, because Terraform shows only one of the warnings that share one.
func warnOfEffects(what string, plan *wire.Plan, diags *diag.Diagnostics) {
	var lines []string
	summary := "this change affects nodes or clients"
	for _, e := range plan.Effects {
		// warnOfClusterMode and warnOfRollback need no dry run.
		if e.Kind == wire.EffectChange && !e.Irreversible || e.Field == spec.FieldClusterMode || e.Field == "engine_version" {
			continue
		}
		if e.Kind == wire.EffectLoss {
			summary = "this change loses data"
		}
		lines = append(lines, fmt.Sprintf("- Cluster %s: %s", e.Cluster, e))
	}
	if len(lines) > 0 {
		diags.AddWarning(what+": "+summary, strings.Join(lines, "\n"))
	}
	if plan.Warning != "" {
		diags.AddWarning(what+": warning from the control plane", plan.Warning)
	}
}

// warnOfRollback covers a configuration that still has the version from before an automatic upgrade.
func warnOfRollback(cluster, from, to string, diags *diag.Diagnostics) {
	diags.AddAttributeWarning(path.Root("engine_version"), "Cluster "+cluster+" will be rolled back", fmt.Sprintf(
		"The cluster runs %s, and this plan restarts its nodes on %s. To keep the newer version, set engine_version to %[1]q, or remove the argument. "+
			"To keep `redoubt server` from upgrading the cluster, set upgrade_policy to \"pinned\".", from, to))
}
