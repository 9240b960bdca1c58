package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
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
	whole    bool     // no packages were named
	earlier  []record // of tests that are not repeated
	required []requirement
	cpus     int

	raceEnv, plainEnv []string            // the two build configurations
	imports           map[string][]string // of each package and its tests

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
}

// run builds, and runs the jobs in two queues, one for compute jobs and one for those that mostly wait,
// and then those that run alone. A failure does not stop later jobs.
func (s *suite) run(ctx context.Context, patterns []string) error {
	if err := s.setEnvironments(); err != nil {
		return err
	}
	pkgs, err := s.findPackages(patterns)
	if err != nil {
		return err
	}
	jobs := withoutRepeats(s.tier.configure(jobsFor(s.plan, pkgs)), s.earlier)
	var programs []job
	if s.whole {
		jobs, programs = slices.DeleteFunc(jobs, func(j job) bool { return !s.tier.selects(j) }), programJobs(s.tier)
		if !s.tier.basic() {
			jobs = slices.Concat(checks, jobs)
		}
	}
	fmt.Fprintln(s.out, "== building, which takes minutes with an empty cache")
	s.queue(ctx, slices.Concat(compileJobs(jobs, s.imports), programs), 1)

	fmt.Fprintf(s.out, "== running %d jobs; %s will have their times\n", len(jobs), recordFile(s.tier))
	of := func(kinds ...kind) []job {
		return slices.DeleteFunc(slices.Clone(jobs), func(j job) bool { return !slices.Contains(kinds, j.kind) })
	}
	var wg sync.WaitGroup
	wg.Go(func() { s.queue(ctx, of(compute), s.cpus*slotsPerCPU) })
	s.queue(ctx, of(concurrent, servers, cluster, installation), s.cpus*slotsPerCPU)
	wg.Wait()
	s.queue(ctx, of(alone), 1)
	records := recordsOf(s.results)
	return errors.Join(
		context.Cause(ctx),
		report(s.out, s.results),
		checkRequired(s.required, slices.Concat(s.earlier, records)),
		writeRecords(filepath.Join(s.dir, recordFile(s.tier)), records),
	)
}

// setEnvironments prepares the two build configurations: for the race detector, and that of a release.
func (s *suite) setEnvironments() error {
	flags, err := exec.Command("go", "env", "GOFLAGS").Output()
	if err != nil {
		return fmt.Errorf("go env: %w", err)
	}
	env := slices.DeleteFunc(os.Environ(), func(entry string) bool { return strings.HasPrefix(entry, testenv.TierVar+"=") })
	if s.tier != all {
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
			r := s.execute(ctx, j)
			for range need {
				<-slots
			}
			s.mu.Lock()
			defer s.mu.Unlock()
			s.results = append(s.results, r)
			r.print(s.out)
		})
	}
	wg.Wait()
}

func (s *suite) execute(ctx context.Context, j job) result {
	args := j.command()
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	// With autogroups, Linux divides CPU time evenly among sessions. A job then cannot be starved by one with
	// many busy processes, and neither can its low-priority children. The compute jobs share the suite's session.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: j.kind != compute, Setpgid: j.kind == compute}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGINT) }
	cmd.Dir, cmd.Env = s.dir, s.plainEnv
	if j.race {
		cmd.Env = s.raceEnv
	}
	r := result{job: j}
	events, err := cmd.StdoutPipe()
	cmd.Stderr = cmd.Stdout
	start := time.Now()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		r.err = err
		return r
	}
	r.outcome = readEvents(events)
	if r.err = cmd.Wait(); r.err == nil {
		r.err = r.checkSelection(j)
	}
	r.wall, r.cpu = time.Since(start), cmd.ProcessState.UserTime()+cmd.ProcessState.SystemTime()
	return r
}
