package main

import (
	"regexp"
	"slices"
	"strings"
)

// among returns the tests of a package that the job runs.
func (j job) among(tests []test) []test {
	run, skip := regexp.MustCompile(j.run), regexp.MustCompile(j.skip)
	return slices.DeleteFunc(slices.Clone(tests), func(t test) bool {
		return t.tagged && !j.broken || !run.MatchString(t.name) || j.skip != "" && skip.MatchString(t.name)
	})
}

// without returns the job less some of its top-level tests.
func (j job) without(tests []string) job {
	j.skip = strings.TrimPrefix(j.skip+"|^("+strings.Join(tests, "|")+")$", "|")
	return j
}

// narrow limits the jobs to the wanted tests.
func narrow(jobs []job, tests map[string][]test, wanted func(pkg string, t test) bool) []job {
	var rest []job
	for _, j := range jobs {
		for _, t := range j.among(tests[j.pkg]) {
			if wanted(j.pkg, t) {
				j.picked = append(j.picked, t.name)
			}
		}
		if j.picked != nil || tests[j.pkg] == nil { // go test reports the syntax error
			j.run = "^(" + strings.Join(j.picked, "|") + ")$"
			rest = append(rest, j)
		}
	}
	return rest
}

// withoutIdle removes the jobs that would be built only to skip every test, and returns their results instead.
// A job in which the source shows no test stays, so that go test has the last word.
func withoutIdle(jobs []job, tests map[string][]test, in tier) (rest []job, idle []result) {
	for _, j := range jobs {
		own := j.among(tests[j.pkg])
		if len(own) == 0 || slices.ContainsFunc(own, func(t test) bool { return !in.skips(t) }) {
			rest = append(rest, j)
			continue
		}
		ended := map[string]testResult{}
		for _, t := range own {
			ended[t.name] = testResult{Action: "skip"}
		}
		idle = append(idle, result{job: j, outcome: outcome{ended: ended}})
	}
	return rest, idle
}

// withoutRepeats removes the tests that have passed in the same build, with all their subtests.
func withoutRepeats(jobs []job, earlier []record) []job {
	var rest []job
	for _, j := range jobs {
		i := slices.IndexFunc(earlier, func(r record) bool { return r.Job == j.name() && !r.Failed })
		if i >= 0 {
			complete := earlier[i].completeTests()
			if len(complete) == len(earlier[i].Tests) && len(complete) > 0 {
				continue
			}
			j = j.without(complete)
		}
		rest = append(rest, j)
	}
	return rest
}
