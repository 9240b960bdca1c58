package clients

import (
	"context"
	"fmt"
	"net/netip"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// way is how applications find the primary.
type way struct {
	name              string
	sentinel, overTLS bool
	exhaustive        bool // it only combines what other ways test
}

var ways = []way{
	{name: "one URL"},
	{name: "one URL over TLS", overTLS: true, exhaustive: true},
	{name: "Sentinel", sentinel: true, exhaustive: true},
	{name: "Sentinel over TLS", sentinel: true, overTLS: true},
}

// event is something that applications live through.
type event struct {
	name   string
	errors int           // that an application may see: one for each connection that ends, of which it has one a worker
	gap    time.Duration // that there may be between two answers of a worker
	do     func(*testCluster, *balancer)
}

// Gaps are a fraction of these bounds. What the bounds have to hold on
// is a machine with two cores that is busy with other things.
var events = []event{
	{"nothing", 0, 5 * time.Second, func(*testCluster, *balancer) {}},
	{"planned hand-overs", 0, 5 * time.Second, func(c *testCluster, _ *balancer) {
		for range testenv.Rounds(c.t, 3) {
			old := c.Primary()
			c.Run("failover")
			c.PrimaryOtherThan(old)
		}
	}},
	{"nodes restarted", 3 * workers, 15 * time.Second, func(c *testCluster, _ *balancer) {
		for _, m := range c.Nodes {
			m.Terminate(testenv.Patience)
			m.Restart()
			c.AwaitSettled()
			goOn(c.t, c.apps) // otherwise a client that is still reconnecting adds the gaps of several restarts
		}
	}},
	primaryKilled,
	{"host lost", workers, 15 * time.Second, func(c *testCluster, b *balancer) {
		old := c.Primary()
		// Like a host without power, a process that stands still closes no connection.
		old.Stop()
		c.EndTerm(old)
		b.lose(old.ID)
		c.PrimaryOtherThan(old)
	}},
}

var primaryKilled = event{"primary killed", workers, 15 * time.Second, func(c *testCluster, _ *balancer) {
	old := c.Primary()
	c.Crash(old)
	c.PrimaryOtherThan(old)
}}

// happensTo tells whether applications can live through an event. In Sentinel mode they talk to the
// primary's host itself: when that falls silent, only time limits of their own help them, and some
// libraries have none by default.
func (e *event) happensTo(w way) bool { return !w.sentinel || e.name != "host lost" }

// TestClients takes applications with each library through hand-overs and deaths that somebody
// knows of. No write that was acknowledged is lost, and they see no more errors than events allow.
func TestClients(t *testing.T) {
	c := startCluster(t)
	var table table
	for _, w := range ways {
		went := t.Run(w.name, func(t *testing.T) {
			if w.exhaustive {
				testenv.Exhaustive(t)
			}
			c.reportTo(t)
			b := startBalancer(t, c.Nodes)
			apps := startApps(c, b, w)
			c.apps = apps
			for _, e := range events {
				if !e.happensTo(w) {
					continue
				}
				for _, a := range apps {
					a.fresh()
				}
				e.do(c, b)
				goOn(t, apps)
				for _, a := range apps {
					f := a.figures()
					f.judge(t, a.library, e)
					table.add(a.library+", "+w.name, f)
				}
				c.restore(b)
				goOn(t, apps)
			}
		})
		if !went {
			break // the cluster may be short of a node
		}
	}
	t.Logf("errors of %d workers, and the longest time between two answers of one:\n%s", workers, &table)
}

func startApps(c *testCluster, b *balancer, w way) (apps []*app) {
	s := settings{endpoint: b.at, Cluster: clusterName, Username: username, Password: password}
	if w.overTLS {
		s.CA = c.tls.CAFile
	}
	if w.sentinel {
		s.endpoint = endpoint{}
		for _, m := range c.Nodes {
			s.Sentinels = append(s.Sentinels, endpoint{"127.0.0.1", int(netip.MustParseAddrPort(m.SentinelAddr).Port())})
		}
	}
	for _, library := range libraries {
		apps = append(apps, startApp(c.t, library, s))
	}
	goOn(c.t, apps)
	return apps
}

// goOn waits until every worker has been answered several times from now on.
func goOn(t *testing.T, apps []*app) {
	t.Helper()
	for _, a := range apps {
		// Loading a large library takes seconds of CPU time, which a busy machine can stretch beyond the limit below.
		testenv.Eventually(t, 5*time.Minute, a.library+" to start", func(context.Context) error {
			if a.listen(); !a.started && a.proc.Running() {
				return fmt.Errorf("%s has no report", a.proc.LogPath())
			}
			return nil
		})
		for i := range a.workers {
			a.workers[i].recent = 0
		}
	}
	testenv.Eventually(t, testenv.Patience, "every worker to go on", func(context.Context) error {
		for _, a := range apps {
			if a.listen(); !a.proc.Running() {
				return fmt.Errorf("%s has ended", a.library)
			}
			for i := range a.workers {
				if w := &a.workers[i]; w.recent < 5 {
					return fmt.Errorf("%s's worker %d does not; its errors: %q", a.library, i, w.errors)
				}
			}
		}
		return nil
	})
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
