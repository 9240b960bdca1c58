package sim

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/control/health"
	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/jobs/admin"
	"github.com/redoubtdb/redoubt/relay/observer"
	"github.com/redoubtdb/redoubt/test/bubble"
)

// waitingConditions returns the conditions about waits that health derives from the nodes' reports.
func waitingConditions(t *testing.T, s *Shard) []wire.Condition {
	t.Helper()
	nodes, err := s.Fence.Nodes(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	o := observer.NewOn(s.Fence, s.Admin.Network)
	defer o.Close()

	facts := health.Facts{Now: time.Now()}
	c := facts.Cluster("shop")
	c.Live = &admin.Status{}
	for i, answer := range o.Vitals(t.Context(), nodes) {
		c.Nodes = append(c.Nodes, health.Node{NodeInfo: nodes[i], Answer: answer})
	}
	return slices.DeleteFunc(health.Derive(facts).Conditions, func(c wire.Condition) bool { return c.Code != condition.ClientsWaiting })
}

func TestLongWaitIsReportedAndClears(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		f := startForwarding(t, nil)
		client := direct(t, f.Shard, f.primary)
		client.Expect([2]string{"CONFIG SET maxmemory-clients 1mb", "+OK"}, [2]string{"SETRANGE value 399999 x", ":400000"})
		expectNone := func(when string) {
			t.Helper()
			if got := waitingConditions(t, f.Shard); len(got) > 0 {
				t.Errorf("%s: %+v", when, got)
			}
		}
		longest := func() int { return f.metric(f.primary, "redoubt_longest_client_wait_seconds", "") }

		// These clients never read. Each holds the others up until it is evicted.
		for range 12 {
			direct(t, f.Shard, f.primary).Send("GET value\r\nGET value")
		}
		time.Sleep(time.Second)
		expectNone("after a short wait")

		time.Sleep(20 * time.Second)
		got := waitingConditions(t, f.Shard)
		if len(got) != 1 || got[0].Severity != wire.SeverityWarning || !strings.Contains(got[0].Advice, "Raise maxmemory-clients") ||
			!strings.Contains(got[0].Message, f.primary.ID) || !strings.HasSuffix(got[0].Message, "room in maxmemory-clients (client_memory)") {
			t.Errorf("after a long wait: %+v", got)
		}
		if longest() < 3 {
			t.Errorf("the metric shows a wait of %d s", longest())
		}

		time.Sleep(3 * time.Minute)
		expectNone("minutes later")
		if longest() != 0 {
			t.Errorf("the metric still shows a wait of %d s", longest())
		}
	})
}
