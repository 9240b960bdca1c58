package relayguard

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/fstest"
	"time"

	"github.com/redoubtdb/redoubt/control/health/probe"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/telemetry/insight"
)

// scene is machine a with its relay, and the probes of shop on a and b. The test runs each check itself.
type scene struct {
	*Guard
	t          *testing.T
	own, other probe.Result
	held       bool
	err        error // of each order
	proc       fstest.MapFS
	kills      int
	recorded   []string
}

func newScene(t *testing.T) *scene {
	s := &scene{t: t, proc: fstest.MapFS{}}
	report := func(r probe.Result) *probe.Report {
		return &probe.Report{Clusters: map[string]probe.Cluster{"shop": {Endpoint: r}, "cache": {Endpoint: works}}}
	}
	s.Guard = New(Config{
		Machine: "a", Relay: s, Proc: s.proc, Held: func() bool { return s.held }, Own: func() *probe.Report { return report(s.own) },
		Others: func(context.Context) map[string]*probe.Report {
			return map[string]*probe.Report{"b": report(s.other), "c": {}}
		},
		Announce: func(_ context.Context, _ wire.EventType, reason, message string) {
			s.recorded = append(s.recorded, reason+": "+message)
		},
	})
	s.send = func(_ context.Context, _ string, clusters []string) (map[string]string, error) {
		if slices.Contains(clusters, "cache") {
			t.Error("a port that works was closed")
		}
		if s.err != nil || len(clusters) == 0 {
			return nil, s.err
		}
		return map[string]string{"shop": "private"}, nil
	}
	return s
}

func (s *scene) Socket() string { return "" }
func (s *scene) PID() int       { return 7 }
func (s *scene) Kill(int) error { s.kills++; return nil }

func (s *scene) thread(id int, state string, switches int) {
	status := fmt.Sprintf("Name:\tredoubt\nState:\t%s (x)\nvoluntary_ctxt_switches:\t%d\nnonvoluntary_ctxt_switches:\t0\n", state, switches)
	s.proc[fmt.Sprint("7/task/", id, "/status")] = &fstest.MapFile{Data: []byte(status)}
}

// expect runs checks, which must record one event with a text, or none.
func (s *scene) expect(checks int, text string) {
	s.t.Helper()
	s.recorded = nil
	for range checks {
		s.check(s.t.Context())
		s.events.Wait()
	}
	if len(s.recorded) != min(1, len(text)) || !strings.Contains(strings.Join(s.recorded, ""), text) {
		s.t.Fatalf("got the events %q, want %q", s.recorded, text)
	}
}

func result(o insight.Outcome, lasted, age time.Duration) probe.Result {
	return probe.Result{Verdict: insight.Verdict{Outcome: o, For: lasted * time.Second}, Age: age * time.Second}
}

var works, fails = result(insight.Accepted, 0, 1), result(insight.Unreachable, 11, 0)

func TestWhichPortIsClosed(t *testing.T) {
	const closes = "EndpointClosed: the relay on a closed the endpoint of shop, because it has not reached the primary for 11s, while the relay on b does"
	for name, c := range map[string]struct {
		change func(*scene)
		want   string
	}{
		"a cut link":                  {func(*scene) {}, closes},
		"cut off from etcd":           {func(s *scene) { s.own.Outcome = insight.NoPrimary }, closes},
		"a standby":                   {func(s *scene) { s.other.Outcome = insight.Standby }, closes},
		"a full primary serves reads": {func(s *scene) { s.other.Outcome = insight.OutOfMemory }, closes},
		"a short failure":             {func(s *scene) { s.own.For = 9 * time.Second }, ""},
		"no relay reaches it":         {func(s *scene) { s.other = fails }, ""},
		"there is no primary":         {func(s *scene) { s.other.Outcome = insight.NoPrimary }, ""},
		"no machine answers":          {func(s *scene) { s.other = probe.Result{} }, ""},
		"the other relay is older":    {func(s *scene) { s.other.Outcome = insight.Unknown }, ""},
		"the other relay is full":     {func(s *scene) { s.other.Outcome = insight.RelayFull }, ""},
		"a success before the fault":  {func(s *scene) { s.other.Age = 12 * time.Second }, ""},
		"an overdue success":          {func(s *scene) { s.own.For, s.other.Age = time.Hour, time.Minute }, ""},
		"an overdue failure":          {func(s *scene) { s.own.Age = time.Minute }, ""},
		"maxclients":                  {func(s *scene) { s.own.Outcome = insight.MaxClients }, ""},
		"this relay is full":          {func(s *scene) { s.own.Outcome = insight.RelayFull }, ""},
		"this relay is slow":          {func(s *scene) { s.own.Outcome = insight.Down }, ""},
		"this relay is older":         {func(s *scene) { s.err = errors.New("404 Not Found") }, ""},
		"moves are off":               {func(s *scene) { s.held = true }, ""},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScene(t)
			s.own, s.other = fails, works
			c.change(s)
			if s.expect(30, c.want); (s.ProbeAddr("shop") == "") != (c.want == "") {
				t.Errorf("probes go to %q", s.ProbeAddr("shop"))
			}
		})
	}
}

func TestLastToNoticeTheEndOfAnOutageStaysOpen(t *testing.T) {
	s := newScene(t)
	s.own, s.other = fails, fails
	s.expect(30, "")
	s.other = works
	s.expect(5, "")
}

func TestRelayGetsTimeToProbeANewPrimary(t *testing.T) {
	s := newScene(t)
	s.own, s.other = fails, works
	for _, s.other.Node = range []string{"old", "new"} {
		s.expect(closeChecks-1, "")
	}
	s.expect(1, "EndpointClosed")
}

func TestWhenAPortReopens(t *testing.T) {
	for why, change := range map[string]func(*scene){
		"it reaches the primary":  func(s *scene) { s.own = works },
		"no other relay":          func(s *scene) { s.other = fails },
		"automatic moves are off": func(s *scene) { s.held = true },
	} {
		s := newScene(t)
		s.own, s.other = fails, works
		s.expect(closeChecks, "EndpointClosed")
		s.own.Outcome, s.other = insight.Down, probe.Result{}
		s.expect(1, "")
		s.own, s.other = fails, works
		s.expect(1, "")
		change(s)
		s.expect(reopenChecks, "EndpointReopened: the relay on a reopened the endpoint of shop, because "+why)
	}
}

func TestWhichRelayIsRestarted(t *testing.T) {
	for name, c := range map[string]struct {
		before  func(s *scene, check int)
		restart bool
	}{
		"stopped":                 {func(s *scene, _ int) { s.thread(7, "T", 5) }, true},
		"in a frozen cgroup":      {func(*scene, int) {}, true},
		"with a full backlog":     {func(s *scene, _ int) { s.err = syscall.EAGAIN }, true},
		"waits for a CPU":         {func(s *scene, _ int) { s.thread(8, "R", 5) }, false},
		"waits for the disk":      {func(s *scene, _ int) { s.thread(8, "D", 5) }, false},
		"out of file descriptors": {func(s *scene, check int) { s.thread(8, "S", check/3) }, false},
		"full":                    {func(s *scene, _ int) { s.err, s.own.Outcome = nil, insight.RelayFull }, false},
		"waits for a primary":     {func(s *scene, _ int) { s.err, s.own.Outcome = nil, insight.NoPrimary }, false},
		"older":                   {func(s *scene, _ int) { s.err = errors.New("404 Not Found") }, false},
		"starting":                {func(s *scene, _ int) { s.err = syscall.ECONNREFUSED }, false},
		"without /proc":           {func(s *scene, _ int) { clear(s.proc) }, false},
		"moves are off":           {func(s *scene, _ int) { s.held = true }, false},
	} {
		s := newScene(t)
		s.err = context.DeadlineExceeded
		s.thread(7, "S", 5)
		for check := range 2 * frozenChecks {
			c.before(s, check)
			s.check(t.Context())
			s.events.Wait()
		}
		if (s.kills > 0) != c.restart || s.kills > 1 || len(s.recorded) != s.kills {
			t.Errorf("%s: %d restarts, with the events %q", name, s.kills, s.recorded)
		}
	}
}

func TestAtMostTwoRestartsAnHour(t *testing.T) {
	s := newScene(t)
	s.err = context.DeadlineExceeded
	s.thread(7, "T", 5)
	for range 2 {
		s.expect(frozenChecks, "")
		s.expect(1, "RelayRestarted: restarted the relay on a, because process 7 has neither answered nor run for 8s")
	}
	s.expect(100, "")
	s.restarts[0] = s.restarts[0].Add(-time.Hour)
	s.expect(100, "RelayRestarted")
}
