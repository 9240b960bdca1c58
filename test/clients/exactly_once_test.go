package clients

import (
	"flag"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/testenv"
)

var throughSidecar = flag.Bool("sidecar", false, "run the TestCrashesAreInvisible tests through `redoubt relay --nodes`, and in parallel")

// startRelayed returns a cluster, and the port of a relay to it.
func startRelayed(t *testing.T) (*testCluster, int) {
	if !*throughSidecar {
		c := startCluster(t)
		return c, startRelay(t, c, "relay")
	}
	t.Parallel()
	c := startCluster(t)
	sidecar := c.StartSidecar()
	t.Cleanup(func() { logResumptions(t, sidecar) })
	return c, sidecar.Port
}

func logResumptions(t *testing.T, sidecar *cluster.Relay) {
	resp, err := http.Get(sidecar.MetricsURL)
	must(t, err)
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	must(t, err)
	t.Logf("the relay's connections: %s", regexp.MustCompile(`(?m)^redoubt_forwarded_(resumed|closed)_total\S* [1-9].*`).FindAll(text, -1))
}

// crashes kills the primary once per round, as under an agent, and calls progress after each failover.
func (c *testCluster) crashes(progress func()) {
	rounds, began := testenv.Rounds(c.t, 3), time.Now()
	for crash := 1; crash <= rounds; crash++ {
		primaryKilled.do(c, nil)
		for _, m := range c.Nodes { // the killed one loads meanwhile
			must(c.t, m.Revive())
		}
		progress()
		c.AwaitSettled()
		if crash%10 == 0 {
			c.t.Logf("%d of %d crashes after %v", crash, rounds, time.Since(began).Round(time.Second))
		}
	}
}

// startCounters starts Lettuce, redis-py, go-redis and ioredis with their default settings.
func startCounters(t *testing.T, port, pauseMs int) (apps []*app) {
	of := func(library string) settings {
		return settings{endpoint: endpoint{"127.0.0.1", port}, Username: username, Password: password, PauseMs: pauseMs, Key: library + strconv.Itoa(port)}
	}
	for _, p := range append(javaPrograms(t), pythonPrograms(t)...) {
		if p.Name == "Lettuce" || p.Name == "redis-py" {
			apps = append(apps, startProgram(t, p, of(p.Name)))
			goOn(t, apps)
		}
	}
	for _, library := range []string{"go-redis", "ioredis"} {
		apps = append(apps, startApp(t, library, of(library)))
	}
	goOn(t, apps)
	return apps
}

// skippedBy counts the increments that were applied without a reply of their own.
func skippedBy(apps ...*app) (n int64) {
	for _, a := range apps {
		for _, w := range a.workers {
			n += w.skipped
		}
	}
	return n
}

// Behind a relay, INCR returns exactly 1 to n with no error, whatever a library does about retries.
func TestCrashesAreInvisibleToCounters(t *testing.T) {
	c, port := startRelayed(t)
	apps := startCounters(t, port, 5)

	c.crashes(func() { goOn(t, apps) })

	for _, a := range apps {
		var counted int64
		for _, w := range a.workers {
			counted += w.counted
		}
		f := a.figures()
		t.Logf("%s: %d increments, waited at most %v", a.library, counted, f.longest.Round(time.Millisecond))
		if skipped := skippedBy(a); skipped > 0 || len(f.errors) > 0 {
			t.Errorf("%s missed %d numbers, and saw the errors %q", a.library, skipped, f.errors)
		}
	}
}

// Behind a relay, frameworks with default settings and a backlog lose no job, and no worker exits.
func TestCrashesAreInvisibleToJobs(t *testing.T) {
	testenv.Exhaustive(t)
	c, port := startRelayed(t)
	dir := t.TempDir()
	s := jobSettings{
		endpoint: endpoint{"127.0.0.1", port}, Username: username, Password: password,
		Stop: filepath.Join(dir, "stop"), Slow: filepath.Join(dir, "slow"), Kinds: []string{jobNow}, PauseMs: pauseMs, Defaults: true,
		Sizes: append([]int{100, 16_000, 20_000, 70_000, 400_000}, make([]int, 200)...), // mostly empty, to keep a long run's log small
	}
	must(t, os.WriteFile(s.Slow, nil, 0o600))
	python := testenv.Tool(t, "python3")
	at := url.URL{Scheme: "redis", User: url.UserPassword(username, password), Host: local(s.Port), Path: strconv.Itoa(s.DB)}
	var queues []*queue
	start := func(name string, programs ...[]string) {
		queues = append(queues, startQueue(t, name, s, programs))
		awaitJobs(t, queues, 1, (*queue).mustRun)
	}
	start("RQ", []string{testenv.Tool(t, "rq"), "worker", "--quiet", "--url", at.String()}, []string{python, "rq_app.py"})
	// A crash closes Celery's subscription, so it restarts its consumer. Debian's Celery 5.2 loses a job when it does.
	python = pythonOfPyPI(t)
	start("Celery", []string{python, "-m", "celery", "-A", "celery_defaults", "worker"}, []string{python, "celery_defaults.py"})
	start("BullMQ", []string{testenv.Tool(t, "node"), "bullmq.js"})
	start("Sidekiq", []string{testenv.Tool(t, "sidekiq"), "-r", "./sidekiq_app.rb"}, []string{testenv.Tool(t, "ruby"), "sidekiq_app.rb"})
	defer func() { // also when a wait below fails
		for _, q := range queues {
			var repeated []string
			requeued := q.jobs("requeued")
			for id, times := range q.counts("done") {
				if times > 1 && requeued[id] {
					repeated = append(repeated, id+" (requeued by its worker)")
				} else if times > 1 {
					repeated = append(repeated, id)
				}
			}
			slices.Sort(repeated)
			t.Logf("%s: %d jobs queued, %d not done, repeated: %q; errors: %q", q.name, len(q.jobs("queued")), len(q.mustLeft(t)), repeated, q.errors())
		}
	}()

	c.crashes(func() { awaitJobs(t, queues, 3, (*queue).mustRun) })

	must(t, os.WriteFile(s.Stop, nil, 0o600))
	must(t, os.Remove(s.Slow))
	for _, q := range queues { // a long run's backlog may take longer than one wait
		for len(q.mustLeft(t)) > 2000 {
			awaitJobs(t, []*queue{q}, 500, (*queue).mustRun)
		}
	}
	awaitDrained(t, queues, "all")
}
