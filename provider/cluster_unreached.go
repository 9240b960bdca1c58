package provider

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
)

// unreachedKey marks a cluster that has not reached its spec. The state equals the configuration by then, so without
// the mark the next plan would be empty.
const unreachedKey = "unreached"

func isUnreached(ctx context.Context, p private, diags *diag.Diagnostics) bool {
	raw, d := p.GetKey(ctx, unreachedKey)
	diags.Append(d...)
	return len(raw) > 0
}

// noteUnreached marks a cluster whose change is blocked, or has failed and is still unfinished. Otherwise it removes the mark.
func noteUnreached(ctx context.Context, p private, now *wire.Resource[spec.Cluster], failed bool, diags *diag.Diagnostics) {
	s := reportedStatus(now)
	blocked := s.Status == spec.Modifying && s.Reason != ""
	unfinished := s.ObservedVersion < now.Version || s.Status == spec.Modifying || s.Reason != ""

	var raw []byte
	if blocked || (failed && unfinished) {
		raw = []byte("true")
	}
	diags.Append(p.SetKey(ctx, unreachedKey, raw)...)
}
