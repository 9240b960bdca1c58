package main

import (
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"strconv"
	"strings"
)

// A shard is one of several parts of a run, which different machines can take. The zero value is the whole run.
//
// A shard follows from names alone, so that the machines need not agree on anything but the commit.
type shard struct{ index, count int } // index starts at 1

// dividedPackages take so long that their tests are spread over the shards. Any other package belongs to one shard,
// and only that one builds its tests.
var dividedPackages = []string{
	"test/clients", "test/integration", "test/operator", "test/servers", "test/sim",
}

// Set implements flag.Value.
func (s *shard) Set(text string) error {
	k, n, _ := strings.Cut(text, "/")
	index, indexErr := strconv.Atoi(k)
	count, countErr := strconv.Atoi(n)
	if indexErr != nil || countErr != nil || index < 1 || index > count {
		return errors.New("want K/N with K between 1 and N, such as 2/3")
	}
	*s = shard{index, count}
	return nil
}

func (s shard) String() string { return fmt.Sprintf("%d/%d", s.index, s.count) }

// has reports whether the shard runs a test of a package.
func (s shard) has(pkg, test string) bool {
	if s.count == 0 {
		return true
	}
	name := pkg
	if slices.Contains(dividedPackages, pkg) {
		name += " " + test
	}
	return int(crc32.ChecksumIEEE([]byte(name))%uint32(s.count)) == s.index-1
}

// jobs returns the shard's part of the jobs.
func (s shard) jobs(jobs []job, tests map[string][]test) []job {
	var own []job
	for _, j := range jobs {
		if j.script != nil {
			if s.has(j.name(), "") {
				own = append(own, j)
			}
			continue
		}

		selected := j.among(tests[j.pkg])
		var foreign []string
		for _, t := range selected {
			if !s.has(j.pkg, t.name) {
				foreign = append(foreign, t.name)
			}
		}
		switch {
		case len(selected) == 0 && !s.has(j.pkg, ""):
			// One shard is enough to report a syntax error, or a rule that matches nothing.
		case len(foreign) == 0:
			own = append(own, j)
		case len(foreign) < len(selected):
			own = append(own, j.without(foreign))
		}
	}
	return own
}

// requirements leaves out the tests that another shard runs. A test that does not exist is required in every shard.
func (s shard) requirements(required []requirement, tests map[string][]test) []requirement {
	return slices.DeleteFunc(slices.Clone(required), func(want requirement) bool {
		for pkg, all := range tests {
			exists := slices.ContainsFunc(all, func(t test) bool { return t.name == want.test })
			if exists && want.isIn(pkg) && !s.has(pkg, want.test) {
				return true
			}
		}
		return false
	})
}
