package provider

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/hashicorp/terraform-plugin-go/tfprotov6"

	"github.com/redoubtdb/redoubt/control/spec"
)

// wantFailedApply plans and applies a change that must fail. Like Terraform, it keeps the resulting state.
func (r *instance) wantFailedApply(t *testing.T, config, reason string) {
	t.Helper()
	value := parseConfig(t, r.schema, config)
	plan := r.plan(t, value)
	if unpack(t, r.schema, plan.PlannedState).Equal(r.state) {
		t.Fatal("the plan is empty")
	}
	applied, err := r.server.ApplyResourceChange(t.Context(), &tfprotov6.ApplyResourceChangeRequest{
		TypeName: r.kind, PriorState: pack(t, r.state), PlannedState: plan.PlannedState, PlannedPrivate: plan.PlannedPrivate, Config: pack(t, value),
	})
	noError(t, err, nil)
	r.state, r.private = unpack(t, r.schema, applied.NewState), applied.Private
	for _, d := range applied.Diagnostics {
		if d.Severity == tfprotov6.DiagnosticSeverityError && strings.Contains(d.Detail, reason) {
			return
		}
	}
	t.Fatalf("no error with %q among %d diagnostics", reason, len(applied.Diagnostics))
}

func TestApplyFailsUntilTheSpecIsReached(t *testing.T) {
	const reason = "still logs writes in clear text"
	c := startControl(t)
	r := c.startCore(t).resource("redoubt_cluster")
	report := func(phase spec.Phase, reason string) {
		t.Helper()
		now, err := c.store.Clusters.Get(t.Context(), "main")
		noError(t, err, nil)
		var status spec.ClusterStatus
		noError(t, json.Unmarshal(c.statusOf(now), &status), nil)
		status.Status, status.Reason = phase, reason
		noError(t, c.store.Clusters.SetStatus(t.Context(), c.fence, "main", encode(status)), nil)
	}
	keyed := clusterJSON(`, "kms_key_arn": "file:/key"`)
	r.apply(t, clusterJSON(""))

	c.failing("clusters/main", reason)
	r.wantFailedApply(t, keyed, reason)
	r.wantFailedApply(t, keyed, reason)

	// The control plane finishes the change by itself.
	report(spec.Available, "")
	r.wantEmptyPlan(t, keyed)

	// Another client's change is not this configuration's concern.
	report(spec.Modifying, "")
	r.wantEmptyPlan(t, keyed)

	// A switchover blocks the cluster without a failed apply.
	report(spec.Modifying, reason)
	r.wantFailedApply(t, keyed, reason)
	c.failing("clusters/main", "")
	r.apply(t, keyed)
}
