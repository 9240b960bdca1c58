// Command suite runs the tests of `make quick`, `make test`, `make ci` and `make test-all`. scripts/test installs
// the tools and starts it:
//
//	suite quick|core|ci|all [-after-core] [-resume] [-shard K/N] [packages]
//	suite changed -base COMMIT [-n] [packages]
//	suite stress [-base COMMIT | -run REGEXP] [-rounds N] [-load THREADS] [-n] [packages]
//	suite thresholds [-n] [packages]
//
// It builds every program first, so that no test competes with such a build. It then runs one job for each
// rule of the plan, and the other packages in batches, without retries. It keeps the time of each job and test in
// bin/times. A job is not built if the first statement of each of its tests would skip it.
//
// The tiers ci and all add the static checks, the race detector and the broken variants. Only all runs every
// test at its full length. With -after-core, ci does not repeat what the last run of core has passed.
//
// In the tiers all and changed, each long test of a whole cluster is a job of its own. Several run at once, as far as
// their CPU time in long_tests.json allows, and the longest starts first. The flag -record updates that file.
//
// With -resume, the result of each job is saved in bin/results as it ends, under a checksum of the work tree. A later
// run on the same tree takes over these results, including the failures, and runs only the other jobs. An interrupted
// job with whole clusters continues with the top-level tests that had not ended.
//
// With -shard, only one of N parts runs. The parts together run each test and each check once.
//
// The tier changed runs the long tests of the features that a change touches, as listed in features.go. The tier
// stress repeats the tests whose code a change adds or edits, next to a CPU load. The tier thresholds runs the tests
// with a threshold on a measurement, one package at a time. With -n, these three only list their tests.
//
// With package patterns, the static checks and the required tests are left out, and tests build their own programs.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"regexp"
	"runtime"
	"slices"
	"syscall"
	"time"
)

func main() {
	start := time.Now()
	if err := run(os.Args[1:]); err != nil {
		fmt.Printf("FAILED after %.0fs: %v\n", time.Since(start).Seconds(), err)
		os.Exit(1)
	}
	if !slices.Contains(os.Args, "-n") {
		fmt.Printf("all passed in %.0fs\n", time.Since(start).Seconds())
	}
}

func run(args []string) (err error) {
	if len(args) == 0 || !slices.Contains([]tier{quick, core, ci, all, changed, stress, thresholds}, tier(args[0])) {
		return errors.New("usage: suite quick|core|ci|all|changed|stress|thresholds [flags] [packages]")
	}
	s := &suite{dir: ".", tier: tier(args[0]), plan: plan, cpus: runtime.GOMAXPROCS(0), out: os.Stdout}
	flags := flag.NewFlagSet("suite", flag.ExitOnError)
	afterCore := flags.Bool("after-core", false, "in the tier ci, do not repeat the tests that passed in "+recordFile(core))
	base := flags.String("base", "main", "in the tiers changed and stress, the commit that the change is based on")
	if s.tier.picks() {
		flags.BoolVar(&s.dryRun, "n", false, "list the tests without running them")
	} else {
		flags.BoolVar(&s.resume, "resume", false, "save the result of each job, and run none that has one for this tree")
		flags.Var(&s.shard, "shard", "run only part `K/N` of the tests and checks")
	}
	if s.tier.separates() {
		flags.BoolVar(&s.record, "record", false, "write the times of the long tests that pass to "+timesFile)
	}
	if s.tier == stress {
		flags.Func("run", "stress the tests whose names match this `regexp`, instead of those of the change", func(pattern string) (err error) {
			s.only, err = regexp.Compile(pattern)
			return err
		})
		flags.IntVar(&s.rounds, "rounds", 20, "how often each test runs")
		threads := flags.Uint("load", 2*uint(s.cpus), "busy `threads` next to the tests")
		s.startLoad = func() func() { return burnCPU(int(*threads)) }
	}
	if err := flags.Parse(args[1:]); err != nil {
		return err
	}
	if s.tier == stress && s.rounds < 1 {
		return errors.New("-rounds must be at least 1")
	}
	if *afterCore && s.tier == ci {
		if s.earlier, err = readRecords(recordFile(core)); err != nil {
			return err
		}
	}
	if s.tier.separates() {
		s.measured, err = readRecords(timesFile)
		if err != nil {
			return err
		}
	}
	if s.tier == changed || s.tier == stress && s.only == nil {
		if err := s.readChange(*base); err != nil {
			return err
		}
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	if flags.NArg() > 0 {
		return s.run(ctx, flags.Args())
	}
	s.whole = !s.tier.picks()
	if s.required, err = requiredIn(s.tier); err != nil {
		return err
	}
	return s.run(ctx, []string{"./..."})
}

// requiredIn returns the tests that a run of the whole module must pass.
func requiredIn(t tier) ([]requirement, error) {
	switch t {
	case quick, changed, stress, thresholds:
		return nil, nil
	case core:
		return coreTests, nil
	}
	var required []requirement
	for _, section := range requiredSections {
		page, err := os.ReadFile(section.page)
		if err != nil {
			return nil, err
		}
		tests, err := testsInSection(string(page), section.heading)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", section.page, err)
		}
		required = append(required, tests...)
	}
	return required, nil
}
