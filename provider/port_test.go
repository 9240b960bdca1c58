package provider

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/hashicorp/terraform-plugin-go/tfprotov6"
	"github.com/hashicorp/terraform-plugin-go/tftypes"

	"github.com/redoubtdb/redoubt/control/api"
	"github.com/redoubtdb/redoubt/control/fleet"
)

// hostsWithPorts have the ports 7000 to 7100.
type hostsWithPorts struct{ hosts }

func (h hostsWithPorts) Hosts(ctx context.Context) ([]fleet.Host, error) {
	all, err := h.hosts.Hosts(ctx)
	for i := range all {
		all[i].FirstPort, all[i].LastPort = 7000, 7100
	}
	return all, err
}

func TestPortOutsideEveryHostsRange(t *testing.T) {
	t.Parallel()
	c := startControlWith(t, hostsWithPorts{}, api.Access{})
	r := startCore(t, fmt.Sprintf(`{"endpoint": %q, "token": %q, "ca_certificate": %q}`, c.url, c.token, c.ca)).resource("redoubt_cluster")
	const cluster = `{"name": "main", "node_memory": "1GiB", "acl_name": "open-access", "port": %d}`
	expect := func(step string, got []*tfprotov6.Diagnostic, severity tfprotov6.DiagnosticSeverity) {
		t.Helper()
		if len(got) != 1 || got[0].Severity != severity || !strings.Contains(got[0].Detail, "6379 is outside the range of every host (7000-7100)") ||
			!got[0].Attribute.Equal(tftypes.NewAttributePath().WithAttributeName("port")) {
			t.Errorf("%s: want one %v about the port, got %d diagnostics", step, severity, len(got))
			for _, d := range got {
				t.Log(*d)
			}
		}
	}
	config := parseConfig(t, r.schema, fmt.Sprintf(cluster, 6379))
	plan := r.plan(t, config)
	expect("plan", plan.Diagnostics, tfprotov6.DiagnosticSeverityWarning)
	applied, err := r.server.ApplyResourceChange(t.Context(), &tfprotov6.ApplyResourceChangeRequest{
		TypeName: r.kind, PriorState: pack(t, r.state), PlannedState: plan.PlannedState, PlannedPrivate: plan.PlannedPrivate, Config: pack(t, config),
	})
	noError(t, err, nil)
	expect("apply", applied.Diagnostics, tfprotov6.DiagnosticSeverityError)
	r.apply(t, fmt.Sprintf(cluster, 7100))
}
