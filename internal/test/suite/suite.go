package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/redoubtdb/redoubt/internal/test/testenv"
)

// marker is in the environment of every job, for tests of how the suite builds them.
const marker = "REDOUBT_TEST_SUITE=1"

// A suite runs jobs and collects their results.
type suite struct {
	dir      string // the module's root
	plan     []rule
	tier     tier
	whole    bool     // neither packages nor single tests are selected
	earlier  []record // of tests that are not repeated
	required []requirement
	cpus     int
	change   change // in the tiers changed and stress
	dryRun   bool   // only list the tests that the tier picks

	// In the tier stress.
	oldCode   map[string]bool // the declarations that the changed test files had before
	only      *regexp.Regexp  // picks tests by name instead
	rounds    int
	startLoad func() (stop func())

	raceEnv, plainEnv []string            // the two build configurations
	module            string              // its import path
	imports           map[string][]string // of each package and its tests
	tests             map[string][]test   // of each package

	mu      sync.Mutex // guards out and results while jobs run
	out     io.Writer
	results []result
}

// A result is a finished job.
type result struct {
	job
	outcome
	wall, cpu time.Duration
	err       error
	inBatch   bool // its batch has the CPU time, and the time of the build
}

// run builds, runs the jobs and reports. A failure does not stop later jobs.
func (s *suite) run(ctx context.Context, patterns []string) error {
	if err := s.setEnvironments(); err != nil {
		return err
	}
	pkgs, err := s.findPackages(patterns)
	if err != nil {
		return err
	}
	jobs := withoutRepeats(s.tier.configure(jobsFor(s.plan, pkgs)), s.earlier)
	if s.tier.picks() {
		if jobs = narrow(jobs, s.tests, s.pick); jobs == nil {
			fmt.Fprintln(s.out, "no test is selected")
		}
		if jobs == nil || s.dryRun {
			return nil
		}
	}
	var programs []job
	if s.whole {
		jobs, programs = slices.DeleteFunc(jobs, func(j job) bool { return !s.tier.selects(j) }), programJobs(s.tier)
		if !s.tier.basic() {
			jobs = slices.Concat(checks, jobs)
		}
	}
	jobs, s.results = withoutIdle(jobs, s.tests, s.tier)
	fmt.Fprintln(s.out, "== building, which takes minutes with an empty cache")
	s.queue(ctx, slices.Concat(compileJobs(jobs, s.imports), programs), 1)

	if s.tier == stress {
		return s.stress(ctx, jobs)
	}

	jobs = batched(jobs, s.plan)
	fmt.Fprintf(s.out, "== running %d jobs; %s will have their times\n", len(jobs), recordFile(s.tier))
	s.schedule(ctx, jobs)
	records := recordsOf(s.results)
	return errors.Join(
		context.Cause(ctx),
		report(s.out, s.results),
		checkRequired(s.required, slices.Concat(s.earlier, records)),
		writeRecords(filepath.Join(s.dir, recordFile(s.tier)), records),
	)
}

// schedule runs the jobs in two queues, one for compute jobs and one for those that mostly wait,
// and then those that run alone.
func (s *suite) schedule(ctx context.Context, jobs []job) {
	of := func(kinds ...kind) []job {
		return slices.DeleteFunc(slices.Clone(jobs), func(j job) bool { return !slices.Contains(kinds, j.kind) })
	}
	stopLoad := func() {}
	if s.startLoad != nil {
		stopLoad = s.startLoad()
	}

	var wg sync.WaitGroup
	wg.Go(func() { s.queue(ctx, of(compute), s.cpus*slotsPerCPU) })
	s.queue(ctx, of(concurrent, servers, cluster, installation), s.cpus*slotsPerCPU)
	wg.Wait()

	// These tests are promised an idle machine, so a failure under load would mean nothing.
	stopLoad()
	s.queue(ctx, of(alone), 1)
}

// pick reports whether a tier that picks its tests runs this one, and prints why.
func (s *suite) pick(pkg string, t test) bool {
	var reason string
	switch {
	case s.only != nil:
		if s.only.MatchString(t.name) {
			reason = "its name"
		}
	case s.tier == stress:
		reason = s.change.edits(s.oldCode, pkg, t)
	case s.tier == changed:
		reason = s.change.reason(features, pkg, t)
	case t.hasThreshold():
		reason = "a threshold"
	}
	if reason != "" {
		fmt.Fprintf(s.out, "%s %s (%s)\n", pkg, t.name, reason)
	}
	return reason != ""
}

// setEnvironments prepares the two build configurations: for the race detector, and that of a release.
func (s *suite) setEnvironments() error {
	flags, err := exec.Command("go", "env", "GOFLAGS").Output()
	if err != nil {
		return fmt.Errorf("go env: %w", err)
	}
	env := slices.DeleteFunc(os.Environ(), func(entry string) bool { return strings.HasPrefix(entry, testenv.TierVar+"=") })
	if !s.tier.full() {
		env = append(env, testenv.TierVar+"="+string(s.tier))
	}
	// Property tests get a fixed seed. The caller's comes later, and so has precedence.
	env = slices.Insert(env, 0, "RAPID_SEED=1")
	// An AWS client without credentials must not ask the machine for its own.
	env = append(env, marker, "AWS_EC2_METADATA_DISABLED=true")
	if s.tier.basic() {
		s.plainEnv = env
		return nil
	}
	// With -trimpath, the build cache serves every clone.
	goFlags := "GOFLAGS=" + strings.TrimSpace(string(flags)) + " -trimpath"
	s.raceEnv = slices.Concat(env, []string{
		"CGO_ENABLED=1",
		goFlags + " -gcflags=all=-dwarf=false",            // compiles faster; race reports need no DWARF
		"GORACE=atexit_sleep_ms=0 " + os.Getenv("GORACE"), // each program would sleep for a second before it exits
	})
	s.plainEnv = slices.Concat(env, []string{"CGO_ENABLED=0", goFlags})
	return nil
}

// queue starts the jobs in order, each as soon as its slots are free, and returns when all have ended.
func (s *suite) queue(ctx context.Context, jobs []job, capacity int) {
	var wg sync.WaitGroup
	slots := make(chan struct{}, capacity)
	for _, j := range jobs {
		need := min(j.slots(), capacity)
		for range need {
			slots <- struct{}{}
		}
		if ctx.Err() != nil {
			break
		}
		wg.Go(func() {
			results := s.execute(ctx, j)
			for range need {
				<-slots
			}
			s.mu.Lock()
			defer s.mu.Unlock()
			s.results = append(s.results, results...)
			for _, r := range results {
				r.print(s.out)
			}
		})
	}
	wg.Wait()
}

// execute returns the results of the job's members, if it is a batch, and then its own.
func (s *suite) execute(ctx context.Context, j job) []result {
	args := j.command()
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: j.ownSession(), Setpgid: !j.ownSession()}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGINT) }
	cmd.Dir, cmd.Env = s.dir, s.plainEnv
	if j.race {
		cmd.Env = s.raceEnv
	}
	start := time.Now()
	events, err := cmd.CombinedOutput()
	r := result{job: j, wall: time.Since(start), err: err}
	if cmd.ProcessState != nil {
		r.cpu = cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
	}
	if j.members != nil {
		return append(splitBatch(j.members, s.module, events), r)
	}
	if r.outcome = readEvents(bytes.NewReader(events)); r.err == nil {
		r.err = r.checkSelection(j)
	}
	return []result{r}
}
