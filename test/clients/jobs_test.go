package clients

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// Kinds of jobs.
const (
	jobNow   = "now"
	jobLater = "later" // it is scheduled
	jobFails = "fails" // at the first try
)

// jobSettings are what an application with a queue is configured with.
type jobSettings struct {
	endpoint
	Username string   `json:"username"`
	Password string   `json:"password"`
	DB       int      `json:"db"`
	Hold     string   `json:"hold"` // a file: no jobs are added while it is there
	Stop     string   `json:"stop"` // a file: no more jobs are added once it is there
	Kinds    []string `json:"kinds"`
	PauseMs  int      `json:"pause_ms"` // between two jobs
	LaterMs  int      `json:"later_ms"` // when scheduled ones are due
	Prefix   string   `json:"prefix"`   // of the queue's keys, in cluster mode
	// Defaults keeps the settings that a program otherwise changes to retry sooner.
	Defaults bool `json:"defaults"`
	// Slow is a file. While it exists, each job takes a moment, so that a backlog builds up.
	Slow string `json:"slow"`
	// Sizes are the bytes of payload that Sidekiq's and Celery's jobs have in turn. Those two take a job with a plain BRPOP.
	Sizes []int `json:"sizes,omitempty"`
}

// queue is an application with a framework for jobs.
type queue struct {
	name  string
	procs []*testenv.Process
	// takers is how many connections take a job away by a plain BRPOP or ZREM. When the primary dies while one
	// does, the job may be gone and the reply lost, as with any Redis: other frameworks take jobs by scripts
	// that remember them.
	takers int
	// held are jobs that the framework gives out again later than a test waits; nil: there are none.
	held   func() (map[string]bool, error)
	before map[string]bool // jobs that were queued when a primary has died last
}

// startQueues starts each framework's application: programs that add jobs and work them off.
func startQueues(t *testing.T, at endpoint, stop string) (all []*queue) {
	t.Helper()
	s := jobSettings{
		endpoint: at, Username: username, Password: password, Stop: stop,
		Kinds: []string{jobNow, jobLater, jobFails, jobNow}, PauseMs: pauseMs, LaterMs: 500,
	}
	config, err := json.Marshal(s)
	must(t, err)
	self, err := os.Executable()
	must(t, err)
	python := testenv.Tool(t, "python3")
	for _, q := range []struct {
		name     string
		takers   int
		programs [][]string
	}{
		{"BullMQ", 0, [][]string{{testenv.Tool(t, "node"), "bullmq.js"}}},
		{"asynq", 0, [][]string{{self, asAsynq, string(config)}}},
		{"Celery", 1, [][]string{
			{python, "-m", "celery", "-A", "celery_app", "worker", "--pool=threads", "--concurrency=4", "--loglevel=critical"},
			{python, "celery_app.py"},
		}},
		{"Sidekiq", 5, [][]string{
			{testenv.Tool(t, "sidekiq"), "-r", "./sidekiq_app.rb", "-c", "4"},
			{testenv.Tool(t, "ruby"), "sidekiq_app.rb"},
		}},
	} {
		a := startQueue(t, q.name, s, q.programs)
		a.takers = q.takers
		if q.name == "asynq" {
			a.held = func() (map[string]bool, error) { return heldByAsynq(at) }
		}
		all = append(all, a)
	}
	return all
}

// startQueue starts the programs of one application. The first one has the workers.
func startQueue(t *testing.T, name string, s jobSettings, programs [][]string) *queue {
	t.Helper()
	config, err := json.Marshal(s)
	must(t, err)
	q := &queue{name: name}
	for _, program := range programs {
		q.procs = append(q.procs, testenv.Start(t, testenv.Command{
			Name: name, Path: program[0], Args: program[1:], Dir: "jobs",
			Env: []string{"JOBS=" + string(config), "PYTHONDONTWRITEBYTECODE=1",
				"NODE_PATH=" + filepath.Join(testenv.Root(t), ".tools", "clients", "node_modules")},
		}))
	}
	return q
}

// jobs are those that an application has said something of.
func (q *queue) jobs(what string) map[string]bool {
	said := map[string]bool{}
	for about := range q.counts(what) {
		said[about] = true
	}
	return said
}

// counts returns how often the application has said something of each job.
func (q *queue) counts(what string) map[string]int {
	said := map[string]int{}
	for _, p := range q.procs {
		for line := range strings.Lines(p.Log()) {
			if about, ok := strings.CutPrefix(strings.TrimSpace(line), what+" "); ok {
				said[about]++
			}
		}
	}
	return said
}

// errors are those that the application has seen when it added jobs.
func (q *queue) errors() []string { return slices.Sorted(maps.Keys(q.jobs("error"))) }

// mustRun fails the test if the workers have exited, with whatever status.
func (q *queue) mustRun(t *testing.T) {
	t.Helper()
	if p := q.procs[0]; !p.Running() {
		t.Fatalf("the worker of %s exited with status %d", q.name, p.Wait(testenv.Patience))
	}
}

// supervise starts programs again that have ended, as a service manager does. Only a crash of the
// primary excuses an exit.
func (q *queue) supervise(*testing.T) {
	for _, p := range q.procs {
		if !p.Running() {
			p.Restart()
		}
	}
}

// left are the jobs that were taken and are neither done nor held.
func (q *queue) left() (left []string, err error) {
	var held map[string]bool
	if q.held != nil {
		if held, err = q.held(); err != nil {
			return nil, err
		}
	}
	done := q.jobs("done")
	for id := range q.jobs("queued") {
		if !done[id] && !held[id] {
			left = append(left, id)
		}
	}
	return left, nil
}

func (q *queue) mustLeft(t *testing.T) []string {
	t.Helper()
	left, err := q.left()
	must(t, err)
	return left
}

// settle waits until no more of the jobs that are left get done, and returns those.
func (q *queue) settle(t *testing.T) []string {
	t.Helper()
	lost, since := q.mustLeft(t), time.Now()
	for ; time.Since(since) < 30*time.Second; time.Sleep(time.Second) {
		q.supervise(t)
		if now := q.mustLeft(t); len(now) < len(lost) {
			lost, since = now, time.Now()
		}
	}
	return lost
}

// awaitJobs waits until each application has done more jobs. Meanwhile it calls watch for each.
func awaitJobs(t *testing.T, queues []*queue, more int, watch func(*queue, *testing.T)) {
	t.Helper()
	had := map[*queue]int{}
	for _, q := range queues {
		had[q] = len(q.jobs("done"))
	}
	testenv.Eventually(t, testenv.Patience, fmt.Sprintf("%d more jobs of each framework", more), func(context.Context) error {
		for _, q := range queues {
			watch(q, t)
		}
		for _, q := range queues {
			if n := len(q.jobs("done")); n < had[q]+more {
				return fmt.Errorf("%s has done %d, had done %d; errors: %q", q.name, n, had[q], q.errors())
			}
		}
		return nil
	})
}

// TestJobsOutliveThePrimary has each framework add jobs and work them off, with its default settings
// but for shorter waits, while primaries hand over and are killed. Every job that the application was told
// is queued gets done, or is held for another try, but for those that somebody was taking away from a
// primary when it died. No worker exits in the planned failover.
func TestJobsOutliveThePrimary(t *testing.T) {
	c := startCluster(t)
	b := startBalancer(t, c.Nodes)
	stop := filepath.Join(t.TempDir(), "stop")
	queues := startQueues(t, b.at, stop)
	awaitJobs(t, queues, 20, (*queue).mustRun)
	c.Run("failover")
	awaitJobs(t, queues, 20, (*queue).mustRun)
	kills := testenv.Rounds(t, 2)
	for range kills {
		old := c.Primary()
		c.Crash(old)
		c.PrimaryOtherThan(old)
		awaitJobs(t, queues, 5, (*queue).supervise)
		c.restore(b)
		for _, q := range queues {
			q.before = q.jobs("queued")
		}
	}
	must(t, os.WriteFile(stop, nil, 0o600))
	for _, q := range queues {
		var lost []string
		testenv.Eventually(t, testenv.Patience, "all jobs of "+q.name, func(context.Context) (err error) {
			q.supervise(t)
			if lost, err = q.left(); err != nil {
				return err
			}
			later := slices.ContainsFunc(lost, func(id string) bool { return !q.before[id] })
			if later || len(lost) > q.takers*kills || !q.jobs("stopped")["all"] {
				return fmt.Errorf("%d of %d are left: %.10q; errors: %q", len(lost), len(q.jobs("queued")), lost, q.errors())
			}
			return nil
		})
		if kills > 2 && len(lost) > 0 { // a long run reports the exact number
			lost = q.settle(t)
		}
		t.Logf("%s: %d jobs, %d not done so far; errors: %q", q.name, len(q.jobs("queued")), len(lost), q.errors())
	}
}
