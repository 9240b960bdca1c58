package probe

import (
	"context"
	"net"
	"net/http/httptrace"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/telemetry/insight"
	"github.com/redoubtdb/redoubt/relay/observer"
	"github.com/redoubtdb/redoubt/test/bubble"
)

func TestOnlyAFailedConnectMakesAPrimaryUnconnected(t *testing.T) {
	frozen, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer frozen.Close()
	var filter error
	dialer := net.Dialer{Control: func(string, string, syscall.RawConn) error { return filter }}
	w := &watched{probe: func(ctx context.Context, to observer.ProbeTarget) (insight.ProbeAnswer, time.Duration) {
		if conn, err := dialer.DialContext(ctx, "tcp", to.Addr); err == nil {
			conn.Close()
		}
		return insight.ProbeAnswer{Verdict: insight.Verdict{Outcome: insight.Down}}, 0
	}}
	p := Prober{clusters: map[string]*watched{"shop": w}}
	for _, filter = range []error{syscall.EPERM, nil, syscall.EPERM} {
		w.probePrimary(t.Context(), Result{}, etcdfence.NodeInfo{ID: "n1", Shard: 2, Address: frozen.Addr().String()})
		if got := p.Suspects(0); slices.Contains(got["shop"], 2) != (filter != nil) || len(p.Suspects(time.Hour)) > 0 {
			t.Errorf("with the filter %v: %v", filter, got)
		}
	}
	w.read = func(context.Context) (targets, error) { return targets{}, nil }
	if w.reread(t.Context()); len(p.Suspects(0)) > 0 {
		t.Error("a removed shard is still listed")
	}
}

func TestInterruptionsCountForAMinute(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		w := new(watched)
		for i, c := range []struct {
			key             string
			connect, answer time.Duration // in seconds
			want            int
		}{{"a", 0, 3, 0}, {"a", 3, 0, 1}, {"a", 1, 0, 2}, {"b", 0, 0, 0}, {"a", 0, 50, 2}, {"a", 0, 11, 0}} {
			w.probe = func(ctx context.Context, _ observer.ProbeTarget) (insight.ProbeAnswer, time.Duration) {
				trace := httptrace.ContextClientTrace(ctx)
				trace.ConnectStart("", "")
				time.Sleep(c.connect * time.Second)
				trace.ConnectDone("", "", nil)
				time.Sleep(c.answer * time.Second)
				return insight.ProbeAnswer{}, 0
			}
			if r := w.probePrimary(t.Context(), Result{}, etcdfence.NodeInfo{ID: "n1", Key: c.key}); r.Interruptions != c.want {
				t.Errorf("probe %d: got %d, want %d", i, r.Interruptions, c.want)
			}
		}
	})
}
