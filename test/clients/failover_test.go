package clients

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/testenv"
)

var measureFailover = flag.Bool("failover", false, "run TestFailoverTimes, which needs an idle machine")

// failures are the rows of the table. Like a machine without power, a stopped process closes no connection.
var failures = []struct {
	name string
	do   func(c *testCluster, primary *cluster.Node, etcdLeader int)
}{
	{"Process killed, under an agent", func(c *testCluster, primary *cluster.Node, _ int) {
		c.Crash(primary)
	}},
	{"Process killed, no agent", func(_ *testCluster, primary *cluster.Node, _ int) { primary.Kill() }},
	{"Machine lost, with an etcd follower", func(c *testCluster, primary *cluster.Node, etcdLeader int) {
		primary.Stop()
		c.Etcd.Stop((etcdLeader + 1) % len(c.Etcd.Endpoints()))
	}},
	{"Zone lost, with etcd's leader", func(c *testCluster, primary *cluster.Node, etcdLeader int) {
		primary.Stop()
		c.Etcd.Stop(etcdLeader)
	}},
}

// TestFailoverTimes prints the table of docs/reference/performance.md#client-libraries.
func TestFailoverTimes(t *testing.T) {
	if !*measureFailover {
		t.Skip("run make failover")
	}
	c := startClusterOf(t, cluster.NodeOptions{Lease: etcdfence.DefaultLeaseTTL})
	rng := rand.New(rand.NewPCG(testenv.Seed(t, 1), 0))
	sidecar := c.StartSidecar().Port
	var groups [][]*app // by relay
	for _, port := range []int{sidecar, c.StartRelay(c.Program).Port} {
		groups = append(groups, startCounters(t, port, pauseMs))
	}
	apps := slices.Concat(groups...)
	table := "| Failure of the primary | Sidecar, s | Agent's relay, s | Errors | Doubled increments |\n|---|--:|--:|--:|--:|\n"
	for _, failure := range failures {
		gaps := make([][]time.Duration, len(groups))
		failed, before := 0, skippedBy(apps...)
		for range testenv.Rounds(t, 7) {
			primary, etcdLeader := c.Primary(), c.Etcd.Leader()
			time.Sleep(time.Second + time.Duration(rng.Int64N(int64(time.Second)))) // any moment between two renewals of the lease
			for _, a := range apps {
				a.fresh()
			}
			failure.do(c, primary, etcdLeader)
			goOn(t, apps)
			for i, group := range groups {
				var longest time.Duration
				for _, a := range group {
					f := a.figures()
					longest, failed = max(longest, f.longest), failed+len(f.errors)
				}
				gaps[i] = append(gaps[i], longest)
			}
			c.replace(primary)
			goOn(t, apps)
		}
		t.Logf("%s: %v", failure.name, gaps)
		table += fmt.Sprintf("| %s | %s | %s | %d | %d |\n", failure.name, medianAndMax(gaps[0]), medianAndMax(gaps[1]), failed, skippedBy(apps...)-before)
	}
	t.Logf("the longest wait of any worker, as median (maximum):\n%s", table)
}

// replace restarts a lost node, and any etcd member that was lost with it.
func (c *testCluster) replace(lost *cluster.Node) {
	lost.Kill()
	for i := range c.Etcd.Endpoints() {
		c.Etcd.Cont(i)
		c.Etcd.WaitReady(i)
	}
	c.restore(&balancer{})
}

func medianAndMax(d []time.Duration) string {
	slices.Sort(d)
	return fmt.Sprintf("%.2f (%.2f)", d[len(d)/2].Seconds(), d[len(d)-1].Seconds())
}
