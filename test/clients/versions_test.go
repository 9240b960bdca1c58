package clients

import (
	"fmt"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/testenv"
)

func TestResumptionWithThePreviousRelease(t *testing.T) {
	testenv.Exhaustive(t)
	old, current := testenv.Previous(t), testenv.Redoubt(t)
	for name, relay := range map[string]string{"old relay": old, "new relay": current} {
		t.Run(name, func(t *testing.T) {
			c := startClusterOf(t, cluster.NodeOptions{Program: old, Lease: time.Hour})
			older, a, b := c.Nodes[0], c.Nodes[1], c.Nodes[2]
			for _, n := range []*cluster.Node{a, b} {
				n.Terminate(testenv.Patience)
				n.StartAs(current)
				c.AwaitSettled()
			}
			planned := func(to *cluster.Node) {
				if c.Primary() != to {
					c.Run("failover", "--to", to.ID)
				}
			}
			crash := func(to *cluster.Node) {
				from := c.Primary()
				for _, n := range c.Nodes {
					if n != from && n != to {
						n.Stop()
						defer n.Cont()
					}
				}
				c.Crash(from)
				c.PrimaryOtherThan(from)
			}
			planned(a)
			port := c.StartRelay(relay).Port
			reader, writer, counter := startCachingClient(t, port), startCachingClient(t, port), commandtest.Whisper(t, local(port))
			counter.Expect([2]string{fmt.Sprintf("AUTH %s %q", username, password), "+OK"})
			for i, step := range []struct {
				fail func(*cluster.Node)
				to   *cluster.Node
			}{{planned, a}, {crash, b}, {planned, a}, {crash, older}, {crash, a}, {planned, older}} {
				before := reader.dials.Load()
				step.fail(step.to)
				c.restore(&balancer{})
				counter.Expect([2]string{"INCR n", fmt.Sprint(":", i+1)})
				job := numberedJob(1) // large enough that a node asks for its acknowledgement
				counter.Expect([2]string{"RPUSH q " + job, ":1"})
				if got := counter.Get("LPOP q"); got != job {
					t.Errorf("step %d: popped %.20q", i, got)
				}
				for _, client := range []*cachingClient{reader, writer} { // rueidis retries a read on a new connection
					must(t, client.Do(t.Context(), client.B().Exists().Key("k").Build()).Error())
				}
				must(t, reader.follow(writer, "k", int64(i+1)))
				if reader.dials.Load() != before {
					t.Errorf("step %d: the tracking connection was closed", i)
				}
			}
		})
	}
}
