package jobs

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redoubtdb/redoubt/test/bubble"
)

var errFailed = errors.New("failed")

// probe is a job whose attempts last until the test ends them.
type probe struct {
	r       *Runner
	job     Job
	outcome chan error
	report  func(any) // nil unless Run is executing
	ended   Status    // as Job.Ended last saw it
}

func startProbe(r *Runner, j Job) *probe {
	p := &probe{r: r, job: j, outcome: make(chan error)}
	p.job.Ended = func() { p.ended = p.status() }
	p.job.Run = func(ctx context.Context, report func(any)) (any, error) {
		p.report = report
		defer func() { p.report = nil }()
		select {
		case err := <-p.outcome:
			return "result", err
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	p.start()
	return p
}

func (p *probe) start() bool {
	defer synctest.Wait()
	return p.r.Start(p.job)
}

func (p *probe) end(err error) {
	p.outcome <- err
	synctest.Wait()
}

func (p *probe) status() Status { return p.r.Statuses(p.job.Cluster)[p.job.Name] }

func wantStatus(t *testing.T, got, want Status) {
	t.Helper()
	if got != want {
		t.Fatalf("got %+v, want %+v", got, want)
	}
}

func TestJobRunsOnceUntilForgotten(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		r := NewRunner(t.Context(), 1)
		p := startProbe(r, Job{Cluster: "a", Name: "x"})
		for _, forget := range []func(){func() { r.Forget("a", "x") }, func() { r.ForgetCluster("a") }} {
			p.report("half")
			if forget(); p.start() {
				t.Fatal("a running job started again")
			}
			wantStatus(t, p.status(), Status{Running: true, Progress: "half"})
			p.end(nil)
			wantStatus(t, p.ended, Status{Done: true, Result: "result", Attempts: 1})
			if p.start() {
				t.Fatal("a finished job started again")
			}
			if forget(); len(r.clusters) > 0 || !p.start() {
				t.Fatal("the job is not forgotten")
			}
		}
	})
}

func TestFailuresBackOff(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		p := startProbe(NewRunner(t.Context(), 1), Job{MaxBackoff: time.Minute})
		wait := time.Second
		for i := range 70 { // enough to overflow a shift
			p.report("half")
			p.end(errFailed)
			wait = min(2*wait, time.Minute)
			wantStatus(t, p.ended, Status{Err: errFailed, Attempts: i + 1, RetryAt: time.Now().Add(wait)})
			p.start()
		}
		if p.end(nil); p.ended.Err != nil {
			t.Errorf("after a success: %+v", p.ended)
		}
	})
}

func TestQueuedJobsWaitForTheirClusterAndASlot(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		r := NewRunner(t.Context(), 2)
		probes := map[string]*probe{}
		for _, name := range []string{"a1", "a2", "b1", "c1", "d1", "a3"} {
			probes[name] = startProbe(r, Job{Cluster: name[:1], Name: name, Queued: name != "a3"})
		}
		executing := func(want ...string) {
			t.Helper()
			for name, p := range probes {
				if got := p.report != nil; got != slices.Contains(want, name) {
					t.Fatalf("%s is executing: %t, want %v", name, got, want)
				}
			}
		}
		executing("a1", "b1", "a3")
		r.Stop("d", "d1")
		if synctest.Wait(); !errors.Is(probes["d1"].ended.Err, context.Canceled) {
			t.Error("a stopped job stays in the queue")
		}
		probes["b1"].end(errFailed)
		executing("a1", "c1", "a3")
		probes["a1"].end(nil)
		executing("a2", "c1", "a3")
	})
}

func TestResumableJobKeepsItsErrorUntilItAdvances(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		p := startProbe(NewRunner(t.Context(), 1), Job{Resumable: true, Advanced: func(before, after any) bool { return before != after }})
		p.report(1)
		p.end(errFailed)
		p.start()
		p.report(1)
		wantStatus(t, p.status(), Status{Running: true, Progress: 1, Attempts: 1, Err: errFailed, RetryAt: time.Now()})
		p.report(2)
		wantStatus(t, p.status(), Status{Running: true, Progress: 2, Attempts: 1, RetryAt: time.Now()})
	})
}

func TestResumableJobIsForgotten(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		r := NewRunner(t.Context(), 1)
		for when, end := range map[string]func(*probe){
			"a success":            func(p *probe) { p.end(nil) },
			"a stop":               func(*probe) { r.Stop("a", "x") },
			"a failure and a stop": func(p *probe) { p.end(errFailed); r.Stop("a", "x") },
		} {
			end(startProbe(r, Job{Cluster: "a", Name: "x", Resumable: true}))
			if r.Wait(); len(r.clusters) > 0 {
				t.Fatalf("after %s: %+v", when, r.Statuses("a"))
			}
		}
	})
}

func TestPollWaitsForItsJobs(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 2500*time.Millisecond)
		defer cancel()
		var polls, ended int
		Poll(ctx, time.Second, func(r *Runner) {
			polls++
			r.Start(Job{Run: func(ctx context.Context, _ func(any)) (any, error) {
				<-ctx.Done()
				time.Sleep(time.Minute) // a slow clean-up
				ended++
				return nil, nil
			}})
		})
		if polls != 3 || ended != 1 {
			t.Errorf("%d polls, and %d attempts have ended", polls, ended)
		}
	})
}
