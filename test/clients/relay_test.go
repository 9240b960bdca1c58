package clients

import (
	"context"
	"fmt"
	"strings"
	"testing"

	holder "github.com/redoubtdb/redoubt/relay/endpoint"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// go-redis keeps to one Sentinel, and dials it for three seconds when it is gone. Those of relays, as the
// clusters of a control plane have them, do not die with the primary.
func TestGoRedisKeepsTheSentinelOfARelay(t *testing.T) {
	c := startCluster(t)
	s := settings{Cluster: clusterName, Username: username, Password: password}
	for _, m := range c.Nodes {
		port := startRelay(t, c, "host-"+m.ID)
		s.Sentinels = append(s.Sentinels, endpoint{"127.0.0.1", port + 2})
	}
	a := startApp(t, "go-redis", s)
	for range testenv.Rounds(t, 1) {
		c.restore(&balancer{})
		goOn(t, []*app{a})
		a.fresh()
		primaryKilled.do(c, nil)
		goOn(t, []*app{a})
		f := a.figures()
		f.judge(t, a.library, primaryKilled)
		t.Logf("errors, and the longest time between two answers in ms: %s", &f)
	}
	// Its log tells which Sentinels it was told of, and may turn to.
	for _, m := range c.Nodes {
		if strings.Contains(a.proc.Log(), fmt.Sprintf("%q", m.SentinelAddr)) {
			t.Errorf("it was told of the Sentinel of node %s", m.ID)
		}
	}
}

// startRelay starts a relay and returns its primary port. The reader and Sentinel ports follow it.
func startRelay(t *testing.T, c *testCluster, id string) int {
	h, err := holder.Open(holder.Config{ID: id, Bind: "127.0.0.1", Etcd: c.Client})
	must(t, err)
	t.Cleanup(func() { must(t, h.Close()) })
	port := testenv.FreePorts(t, 3)
	h.Hold([]holder.Cluster{{Name: clusterName, PrimaryPort: port, ReaderPort: port + 1, SentinelPort: port + 2}})
	testenv.Eventually(t, testenv.Patience, "the ports are held", func(context.Context) error {
		if served, waiting := h.Held(); len(served) == 0 {
			return fmt.Errorf("waiting: %v", waiting)
		}
		return nil
	})
	return port
}
