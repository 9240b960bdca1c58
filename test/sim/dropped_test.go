package sim

import (
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/internal/telemetry/insight"
	"github.com/redoubtdb/redoubt/relay/observer"
	"github.com/redoubtdb/redoubt/test/bubble"
)

// direct returns a client of a node's own port.
func direct(t *testing.T, s *Shard, n *Node) *commandtest.Talker {
	return commandtest.Dialer{Dial: s.Admin.Network.DialContext, Lifetime: time.Hour}.Talk(t, n.Addr)
}

// vitalsOf returns what the health check learns from a node.
func vitalsOf(t *testing.T, s *Shard, n *Node) *insight.Vitals {
	t.Helper()
	nodes, err := s.Fence.Nodes(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	o := observer.NewOn(s.Fence, s.Admin.Network)
	defer o.Close()
	for i, a := range o.Vitals(t.Context(), nodes) {
		if nodes[i].ID == n.ID && a.Vitals != nil {
			return a.Vitals
		}
	}
	t.Fatalf("%s has not sent its vitals", n.ID)
	return nil
}

func TestDroppedReplyIsReported(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		f := startForwarding(t, nil)
		admin := direct(t, f.Shard, f.primary)
		admin.Expect([2]string{"CONFIG SET maxmemory-clients 1mb", "+OK"}, [2]string{"SETRANGE job 499999 x", ":500000"})
		if v := vitalsOf(t, f.Shard, f.primary); v.DroppedWrites != 0 {
			t.Fatalf("%d replies were dropped before any was made", v.DroppedWrites)
		}

		// This client never reads. Its last write fills the budget, and its next one waits.
		direct(t, f.Shard, f.primary).Send(strings.Repeat("GETEX job EX 1000\r\n", 10))
		time.Sleep(settle)
		figure := func(field, metric string) int {
			t.Helper()
			n := infoNumber(t, f.primary, field)
			if got := f.metric(f.primary, metric, ""); got != n {
				t.Errorf("%s is %d, but %s is %d", field, n, metric, got)
			}
			return n
		}
		expect := func(wantWaiting, wantDropped int) {
			t.Helper()
			waiting := figure("waiting_for_memory", "redoubt_clients_waiting_for_memory")
			waits := figure("total_client_waits", "redoubt_client_waits_total")
			dropped := figure("dropped_write_replies", "redoubt_dropped_write_replies_total")
			if waiting != wantWaiting || dropped != wantDropped || waits == 0 {
				t.Errorf("%d clients wait after %d waits, and %d replies were dropped; want %d and %d", waiting, waits, dropped, wantWaiting, wantDropped)
			}
		}
		expect(1, 0)

		// It is closed only once another client has waited for a minute.
		time.Sleep(2 * time.Minute)
		expect(1, 0)
		other := direct(t, f.Shard, f.primary)
		if got := other.Get("GETEX job EX 1000"); len(got) != 500000 {
			t.Errorf("the other client got %.40q", got)
		}
		time.Sleep(55 * time.Second)
		expect(0, 1)
		admin.Get("CONFIG RESETSTAT")
		if v := vitalsOf(t, f.Shard, f.primary); v.DroppedWrites != 1 || v.SinceDroppedWrite < 50*time.Second || v.SinceDroppedWrite > time.Minute {
			t.Errorf("the node reports %d dropped replies, the last one %v ago", v.DroppedWrites, v.SinceDroppedWrite)
		}
	})
}
