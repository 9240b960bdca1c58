package main

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// A requirement is a test that must pass. Skipping it fails the run.
type requirement struct {
	pkg  string // may be abbreviated to the last elements of its path
	test string
}

// isIn reports whether the requirement names this package.
func (r requirement) isIn(pkg string) bool { return strings.HasSuffix("/"+pkg, "/"+r.pkg) }

var (
	testName = regexp.MustCompile(`Test\w+`)
	// testList matches tests followed by their packages: `TestA`, `TestB` (wal, snapshot).
	testList = regexp.MustCompile("((?:`Test\\w+`(?:, )?)+) \\(([a-z0-9/, ]+)\\)")
)

// testsInSection returns the tests that a Markdown page names under a second-level heading.
func testsInSection(page, heading string) ([]requirement, error) {
	_, section, _ := strings.Cut(page, "\n## "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n## ")
	var found []requirement
	for _, list := range testList.FindAllStringSubmatch(section, -1) {
		for _, test := range testName.FindAllString(list[1], -1) {
			for pkg := range strings.SplitSeq(list[2], ", ") {
				found = append(found, requirement{pkg, test})
			}
		}
	}
	if found == nil {
		return nil, fmt.Errorf("no tests under the heading %q", heading)
	}
	return found, nil
}

// checkRequired returns an error for each required test that has not passed.
func checkRequired(required []requirement, records []record) error {
	var errs []error
	for _, want := range required {
		if !slices.ContainsFunc(records, func(r record) bool {
			return want.isIn(r.Package) && r.Tests[want.test].Action == "pass"
		}) {
			errs = append(errs, fmt.Errorf("the required test %s (%s) did not pass", want.test, want.pkg))
		}
	}
	return errors.Join(errs...)
}
