package main

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/redoubtdb/redoubt/test/testenv"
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
	measured []record // of long tests, if the tier separates them
	required []requirement
	cpus     int
	change   change // in the tiers changed and stress
	resume   bool   // keep a journal, and continue it
	record   bool   // update timesFile
	shard    shard
	dryRun   bool // only list the tests that the tier picks

	// In the tier stress.
	oldCode   map[string]bool // the declarations that the changed test files had before
	only      *regexp.Regexp  // picks tests by name instead
	rounds    int
	startLoad func() (stop func())

	raceEnv, plainEnv []string            // the two build configurations
	module            string              // its import path
	imports           map[string][]string // of each package and its tests
	tests             map[string][]test   // of each package

	mu      sync.Mutex // guards the fields below while jobs run
	out     io.Writer
	results []result
	journal *journal // nil without resume
}

// A result is a finished job.
type result struct {
	job
	outcome
	wall, cpu   time.Duration
	err         error
	inBatch     bool // its batch has the CPU time, and the time of the build
	interrupted bool // it was stopped before anything had failed, so err is no verdict on the tree
}

// run builds, runs the jobs and reports. A failure does not stop later jobs.
func (s *suite) run(ctx context.Context, patterns []string) error {
	if err := s.setEnvironments(); err != nil {
		return err
	}
	if s.resume {
		journal, err := openJournal(s.dir, s.tier, s.shard, s.plainEnv)
		if err != nil {
			return err
		}
		s.journal = journal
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
	jobs = s.shard.jobs(jobs, s.tests)
	jobs, s.results = withoutIdle(jobs, s.tests, s.tier)
	if s.tier.separates() {
		jobs = separated(jobs, s.tests, s.measured)
	}
	if s.resume {
		jobs = s.withoutDone(jobs)
	}
	fmt.Fprintln(s.out, "== building, which takes minutes with an empty cache")
	s.queue(ctx, slices.Concat(compileJobs(jobs, s.imports), programs, testProgramJobs(jobs)), 1)
	if s.whole {
		s.plainEnv = append(s.plainEnv, testenv.UpToDate(programBuilds(s.tier)))
	}

	if s.tier == stress {
		return s.stress(ctx, jobs)
	}

	jobs = batched(jobs, s.plan)
	fmt.Fprintf(s.out, "== running %d jobs; %s will have their times\n", len(jobs), recordFile(s.tier))
	s.schedule(ctx, jobs)
	records := recordsOf(s.results)
	err = errors.Join(report(s.out, s.results), writeRecords(filepath.Join(s.dir, recordFile(s.tier)), records))
	if s.record {
		err = errors.Join(err, writeRecords(filepath.Join(s.dir, timesFile), withNewTimes(s.measured, s.results)))
	}
	if ctx.Err() != nil {
		// A list of the required tests that have yet to run would only bury the failures.
		return errors.Join(context.Cause(ctx), err)
	}
	return errors.Join(err, checkRequired(s.shard.requirements(s.required, s.tests), slices.Concat(s.earlier, records)))
}

// withoutDone removes the jobs that the journal has, and takes over their results.
func (s *suite) withoutDone(jobs []job) []job {
	rest, done := s.journal.split(jobs)
	fmt.Fprintf(s.out, "== %s has the results of %d of %d jobs; delete it to start again\n", s.journal.path, len(done), len(jobs))
	for _, r := range done {
		if r.err != nil {
			r.print(s.out)
		}
	}
	s.results = append(s.results, done...)
	return rest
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
			s.collect(ctx, results)
		})
	}
	wg.Wait()
}

// collect prints and keeps the results of a job that has ended.
func (s *suite) collect(ctx context.Context, results []result) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range results {
		// A job that was killed while the run continues stays, so that the run fails.
		if r.interrupted && ctx.Err() != nil {
			continue
		}
		s.results = append(s.results, r)
		r.print(s.out)
	}
	if s.journal == nil {
		return
	}
	if err := s.journal.add(results); err != nil {
		fmt.Fprintf(s.out, "     this result is not saved for a later run: %v\n", err)
	}
}

// execute returns the results of the job's members, if it is a batch, and then its own.
func (s *suite) execute(ctx context.Context, j job) []result {
	args := j.command()
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: j.ownSession(), Setpgid: !j.ownSession()}
	var events transcript
	cmd.Stdout, cmd.Stderr = &events, &events
	cmd.Cancel = func() error {
		events.freeze() // the signal makes tests fail, for example by stopping their servers
		return syscall.Kill(-cmd.Process.Pid, syscall.SIGINT)
	}
	cmd.Dir, cmd.Env = s.dir, s.plainEnv
	if j.race {
		cmd.Env = s.raceEnv
	}

	start := time.Now()
	err := cmd.Run()
	own := result{job: j, wall: time.Since(start), err: err}
	stopped := ctx.Err() != nil
	if state := cmd.ProcessState; state != nil {
		own.cpu = state.UserTime() + state.SystemTime()
		stopped = stopped || !state.Exited() // a shutdown can reach the job before the suite
	}

	var results []result
	if j.members != nil {
		results = splitBatch(j.members, s.module, events.text)
	} else {
		own.outcome = readEvents(bytes.NewReader(events.text))
		maps.Copy(own.ended, j.before)
		own.err = cmp.Or(err, own.checkSelection(j))
	}
	results = append(results, own)
	for i, r := range results {
		results[i].interrupted = stopped && r.err != nil && !r.failed
	}
	return results
}
