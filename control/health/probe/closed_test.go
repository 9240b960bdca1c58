package probe

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/internal/telemetry/insight"
	"github.com/redoubtdb/redoubt/relay/observer"
)

func TestClosedPortIsProbedAtItsPrivateAddress(t *testing.T) {
	w := &watched{address: "machine", closed: func(cluster string) string { return cluster + ":2" }}
	w.probe = func(_ context.Context, to observer.ProbeTarget) (a insight.ProbeAnswer, _ time.Duration) {
		a.Outcome, a.Detail = insight.Unreachable, to.Name+" at "+to.Addr
		return a, 0
	}
	w.endpoint.Store(&fleet.Endpoint{Cluster: "shop", PrimaryPort: 1})
	if r, _ := w.probeEndpoint(t.Context(), Result{}); r.Outcome != insight.Unreachable || !strings.HasPrefix(r.Detail, "machine at shop:2; it has closed its port") {
		t.Errorf("%+v", r)
	}
}
