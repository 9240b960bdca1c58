package main

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/internal/test/testenv"
)

// A suite runs jobs and collects their results.
type suite struct {
	dir    string // the module's root
	plan   []rule
	checks []job
	cpus   int

	raceEnv, plainEnv []string            // the two build configurations
	imports           map[string][]string // of each package and its tests
	programImports    []string            // of the programs in cmd/, which tests build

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

// run runs the core pass and, with all, the extended pass. A failure does not stop later jobs.
func (s *suite) run(all bool, patterns []string) error {
	if err := s.setEnvironments(); err != nil {
		return err
	}
	pkgs, err := s.findPackages(patterns)
	if err != nil {
		return err
	}
	var core, extended []job
	for _, j := range slices.Concat(s.checks, jobsFor(s.plan, pkgs)) {
		if j.extended {
			extended = append(extended, j)
		} else {
			core = append(core, j)
		}
	}
	s.pass("make test", core)

	mostSkipped := func(a, b result) int { return len(b.skipped) - len(a.skipped) }
	for _, r := range slices.SortedStableFunc(slices.Values(s.results), mostSkipped) {
		if len(r.skipped) > 0 {
			extended = append(extended, r.repeat(r.skipped))
		}
	}
	if all {
		s.pass("make test-all", extended)
	}
	return report(s.out, s.results)
}

// setEnvironments prepares the two build configurations: for the race detector, and that of a release.
func (s *suite) setEnvironments() error {
	flags, err := exec.Command("go", "env", "GOFLAGS").Output()
	if err != nil {
		return fmt.Errorf("go env: %w", err)
	}
	env := slices.DeleteFunc(os.Environ(), func(entry string) bool { return entry == testenv.CoreTier })
	// An AWS client without credentials must not ask the machine for its own.
	env = append(env, "AWS_EC2_METADATA_DISABLED=true")
	// Each program that is built with the race detector would otherwise sleep for a second before it exits.
	s.raceEnv = slices.Concat(env, []string{"CGO_ENABLED=1", "GORACE=atexit_sleep_ms=0 " + os.Getenv("GORACE")})
	s.plainEnv = slices.Concat(env, []string{"CGO_ENABLED=0", "GOFLAGS=" + strings.TrimSpace(string(flags)) + " -trimpath"})
	return nil
}

// pass runs the jobs in two queues, one for compute jobs and one for those that mostly wait,
// and then those that run alone.
func (s *suite) pass(name string, jobs []job) {
	fmt.Fprintf(s.out, "== %s\n", name)
	start := time.Now()
	s.compile(jobs)
	of := func(kinds ...kind) []job {
		return slices.DeleteFunc(slices.Clone(jobs), func(j job) bool { return !slices.Contains(kinds, j.kind) })
	}
	var wg sync.WaitGroup
	wg.Go(func() { s.queue(of(compute), s.cpus*slotsPerCPU) })
	s.queue(of(concurrent, servers, cluster), s.cpus*slotsPerCPU)
	wg.Wait()
	s.queue(of(alone), 1)
	fmt.Fprintf(s.out, "== %s took %.0fs\n", name, time.Since(start).Seconds())
}

// queue starts the jobs in order, each as soon as its slots are free, and returns when all have ended.
func (s *suite) queue(jobs []job, capacity int) {
	var wg sync.WaitGroup
	slots := make(chan struct{}, capacity)
	for _, j := range jobs {
		need := min(j.slots(), capacity)
		for range need {
			slots <- struct{}{}
		}
		wg.Go(func() {
			r := s.execute(j)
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

func (s *suite) execute(j job) result {
	args := j.command()
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Dir, cmd.Env = s.dir, s.plainEnv
	if j.kind == concurrent {
		cmd.Env = s.raceEnv
	}
	if !j.extended {
		cmd.Env = slices.Concat(cmd.Env, []string{testenv.CoreTier})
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
