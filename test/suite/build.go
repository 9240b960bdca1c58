package main

import (
	"slices"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// buildJob returns a step that runs the go command before the tests.
func buildJob(title string, race bool, args ...string) job {
	return job{rule: rule{kind: alone}, title: title, builds: true, race: race, script: append([]string{"env", testenv.CompilerGC, "go"}, args...)}
}

// compileJobs returns the steps that compile what the jobs import. Jobs that run at once would each compile it.
func compileJobs(jobs []job, imports map[string][]string) []job {
	var steps []job
	for _, c := range []struct {
		title, flag  string
		race, broken bool
	}{
		{title: "compile", flag: "-tags="},
		{title: "compile for the race detector", flag: "-race", race: true},
		{title: "compile the broken variants", flag: "-tags=broken", broken: true},
	} {
		var pkgs []string
		for _, j := range jobs {
			if j.race == c.race && j.broken == c.broken {
				pkgs = append(pkgs, imports[j.pkg]...)
			}
		}
		if pkgs != nil {
			slices.Sort(pkgs)
			steps = append(steps, buildJob(c.title, c.race, append([]string{"build", c.flag}, slices.Compact(pkgs)...)...))
		}
	}
	return steps
}

// programBuilds returns the programs that the tier's tests start.
func programBuilds(t tier) []testenv.Build {
	if t == quick {
		return nil
	}
	builds := []testenv.Build{{Program: "redoubt"}}
	if !t.basic() {
		builds = append(builds, testenv.Build{Program: "terraform-provider-redoubt"})
	}
	if t == all {
		builds = append(builds,
			testenv.Build{Program: "redoubt", Race: true},
			testenv.Build{Program: "redoubt", Tags: []string{"broken"}},
			testenv.Build{Program: "redoubt", Tags: []string{"nextlevel"}},
		)
	}
	return builds
}

// programJobs returns the steps that build those programs, and the previous release.
func programJobs(t tier) []job {
	var steps []job
	for _, b := range programBuilds(t) {
		steps = append(steps, buildJob("build "+b.Path(), b.Race, b.Args()...))
	}
	if !t.basic() {
		steps = append(steps, buildJob("build the previous release", false, "run", "./test/testenv/releases"))
	}
	return steps
}
