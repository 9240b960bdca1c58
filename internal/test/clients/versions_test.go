package clients

import (
	"fmt"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/internal/test/cluster"
	"github.com/redoubtdb/redoubt/internal/test/testenv"
	"github.com/redoubtdb/redoubt/node/command/commandtest"
)

// If either side is too old to resume connections, they survive a planned failover, and a crash closes them.
func TestRelayAndNodesOfDifferentVersions(t *testing.T) {
	testenv.Exhaustive(t)
	old, current := testenv.BeforeResumption(t), testenv.Redoubt(t)
	for _, v := range []struct{ name, relay, nodes string }{{"old relay", old, current}, {"old nodes", current, old}} {
		t.Run(v.name, func(t *testing.T) {
			c := startClusterOf(t, cluster.NodeOptions{Program: v.nodes, Lease: time.Hour}) // only the test ends a term
			addr := local(startManagedRelay(t, c, v.relay))
			connect := func() *commandtest.Talker {
				client := commandtest.Whisper(t, addr)
				client.Expect([2]string{fmt.Sprintf("AUTH %s %q", username, password), "+OK"}, [2]string{"SELECT 3", "+OK"})
				return client
			}
			first, second := connect(), connect()
			first.Expect([2]string{"INCR n", ":1"})
			second.Expect([2]string{"INCR n", ":2"})

			c.Run("failover")
			first.Expect([2]string{"INCR n", ":3"})
			second.Expect([2]string{"INCR n", ":4"})

			c.AwaitSettled()
			primaryKilled.do(c, nil)
			first.Gone()
			second.Gone()
			connect().Expect([2]string{"INCR n", ":5"})
		})
	}
}
