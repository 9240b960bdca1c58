package clients

import (
	"context"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// startWithDefaults starts Bull, BullMQ's flows, RQ and Celery with their default settings, each in a
// database of its own from s.DB on.
func startWithDefaults(t *testing.T, load string, s jobSettings) (all []*queue) {
	t.Helper()
	node, python := testenv.Tool(t, "node"), testenv.Tool(t, "python3")
	start := func(name string, programs ...[]string) {
		all = append(all, startQueue(t, load+" "+name, s, programs))
		s.DB++
	}
	start("Bull", []string{node, "bull.js"})
	start("BullMQ flows", []string{node, "flows.js"})
	at := url.URL{Scheme: "redis", User: url.UserPassword(username, password), Host: local(s.Port), Path: strconv.Itoa(s.DB)}
	start("RQ", []string{testenv.Tool(t, "rq"), "worker", "--quiet", "--url", at.String()}, []string{python, "rq_app.py"})
	start("Celery", []string{python, "-m", "celery", "-A", "celery_defaults", "worker"}, []string{python, "celery_defaults.py"})
	return all
}

// complaints are the non-empty lines of output that are not about a job's progress. The programs log at the level
// of warnings, so after their start each such line is a warning or an error.
func (q *queue) complaints() (lines []string) {
	for _, p := range q.procs {
		for line := range strings.Lines(p.Log()) {
			if word, _, _ := strings.Cut(line, " "); strings.HasSuffix(line, "\n") && !slices.Contains([]string{"queued", "done", "stopped", "\n"}, word) {
				lines = append(lines, strings.TrimRight(line, "\n"))
			}
		}
	}
	return lines
}

// TestPlannedFailoversAreInvisibleToJobs takes each framework through 20 planned failovers twice: with
// a steady supply of jobs, and with workers that wait for one all the time. No program logs an error or
// exits, and every job that was queued is done.
func TestPlannedFailoversAreInvisibleToJobs(t *testing.T) {
	testenv.Exhaustive(t)
	c := startCluster(t)
	b := startBalancer(t, c.Nodes)
	dir := t.TempDir()
	s := jobSettings{
		endpoint: b.at, Username: username, Password: password, Stop: filepath.Join(dir, "stop"),
		Kinds: []string{jobNow, jobNow, jobLater}, PauseMs: 100, LaterMs: 200,
	}
	busy := startWithDefaults(t, "busy", s)
	s.DB, s.Hold = len(busy), filepath.Join(dir, "hold")
	idle := startWithDefaults(t, "idle", s)
	all := slices.Concat(busy, idle)

	awaitJobs(t, all, 3, (*queue).mustRun)
	must(t, os.WriteFile(s.Hold, nil, 0o600))
	awaitDrained(t, idle, "holding")
	atStart := map[*queue][]string{}
	for _, q := range all {
		atStart[q] = q.complaints()
	}
	defer func() { // also when a wait below fails
		for _, q := range all {
			logged := slices.DeleteFunc(q.complaints(), func(line string) bool { return slices.Contains(atStart[q], line) })
			if len(logged) > 0 {
				t.Errorf("%s logged:\n%s", q.name, strings.Join(logged[:min(len(logged), 40)], "\n"))
			}
			t.Logf("%s: %d jobs queued, %d done", q.name, len(q.jobs("queued")), len(q.jobs("done")))
		}
	}()

	for range testenv.Rounds(t, 20) {
		old := c.Primary()
		c.Run("failover")
		c.PrimaryOtherThan(old)
		c.AwaitSettled()
		awaitJobs(t, busy, 1, (*queue).mustRun)
	}

	must(t, os.Remove(s.Hold))
	awaitJobs(t, all, 3, (*queue).mustRun)
	must(t, os.WriteFile(s.Stop, nil, 0o600))
	awaitDrained(t, all, "all")
}

// awaitDrained waits until the producers have stopped in the given way, and all their jobs are done.
func awaitDrained(t *testing.T, queues []*queue, stopped string) {
	t.Helper()
	testenv.Eventually(t, testenv.Patience, "every queued job to be done", func(context.Context) error {
		for _, q := range queues {
			q.mustRun(t)
			if !q.jobs("stopped")[stopped] {
				return fmt.Errorf("%s still adds jobs", q.name)
			}
			if left := q.mustLeft(t); len(left) > 0 {
				return fmt.Errorf("%s has not done %d jobs: %.10q", q.name, len(left), left)
			}
		}
		return nil
	})
}
