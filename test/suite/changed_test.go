package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/test/testenv"
)

func git(t *testing.T, dir string, args ...string) []string {
	t.Helper()
	cmd := exec.Command(testenv.Tool(t, "git"), append([]string{"-c", "user.name=test", "-c", "user.email=test@localhost"}, args...)...)
	cmd.Dir, cmd.Stderr = dir, t.Output()
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("git %v: %v", args, err)
	}
	return strings.Split(strings.TrimSpace(string(out)), "\n")
}

// A change of the code under test, and not only of the test itself, must run each long test.
func TestEveryLongTestIsReachable(t *testing.T) {
	s := &suite{dir: testenv.Root(t), tier: changed, out: t.Output()}
	product := change(slices.DeleteFunc(git(t, s.dir, "ls-files"), func(file string) bool {
		return file == "go.mod" || strings.HasPrefix(file, "test/") || strings.HasSuffix(file, "_test.go")
	}))
	pkgs, err := s.findPackages([]string{"./..."})
	if err != nil {
		t.Fatal(err)
	}
	jobs := narrow(changed.configure(jobsFor(plan, pkgs)), s.tests, func(pkg string, test test) bool {
		return product.reason(features, pkg, test) != ""
	})
	idle := slices.Clone(features)
	for pkg, tests := range s.tests {
		for _, test := range tests {
			if !test.long() {
				continue
			}
			idle = slices.DeleteFunc(idle, func(f feature) bool { return f.covers(pkg, test) })
			if !slices.ContainsFunc(jobs, func(j job) bool { return j.pkg == pkg && slices.Contains(j.picked, test.name) }) {
				t.Errorf("no change of the product runs %s in %s/%s: add it to features.go", test.name, pkg, test.file)
			}
		}
	}
	for _, f := range idle {
		t.Errorf("the feature %q has no long test", f.name)
	}
}

func TestFeaturesMatchTheTree(t *testing.T) {
	tree := change(git(t, testenv.Root(t), "ls-files"))
	var sources []string
	for _, f := range features {
		sources = append(sources, strings.Fields(f.sources)...)
	}
	for _, source := range sources {
		if !tree.touches(source) {
			t.Errorf("features.go names %s, which does not exist", source)
		}
	}
}

// readTests follows calls only within a package's test files. A helper elsewhere could hide that a test is long.
func TestOnlyKnownHelpersMarkTests(t *testing.T) {
	marks := slices.Concat(longMarks, thresholdMarks)
	// These pass no tags, unless the campaign's command line asks for a broken variant.
	known := append([]string{"Redoubt", "startCommon"}, marks...)
	function := regexp.MustCompile(`=func (?:\(.*?\) )?(\w+)`)
	for _, line := range git(t, testenv.Root(t), "grep", "--show-function", "-E", `^	(.*[ .(	])?(`+strings.Join(marks, "|")+`)\(`, "--", "*.go", ":!*_test.go") {
		if m := function.FindStringSubmatch(line); m != nil && !slices.Contains(known, m[1]) {
			t.Errorf("%s: mark the tests themselves, or add this function of package testenv to source.go", line)
		}
	}
}

func TestWhatAChangeSelects(t *testing.T) {
	features := []feature{{name: "regions", sources: "region/ node/*.go", tests: "standby"}}
	long := test{name: "TestStandby", file: "a_test.go", uses: []string{"Exhaustive"}, code: []snippet{{file: "a_test.go"}, {file: "helper_test.go"}}}
	for file, want := range map[string]string{
		"region/pair/pair.go": "regions", "node/node.go": "regions", "e2e/testdata/app.js": "its package",
		"e2e/helper_test.go": "its source", "go.mod": "dependencies",
		"region/pair_test.go": "", "data/geo/geo.go": "", "e2e/other_test.go": "", "e2e2/a.go": "", "README.md": "",
	} {
		if got := (change{file}).reason(features, "e2e", long); got != want {
			t.Errorf("%s: got %q, want %q", file, got, want)
		}
	}
	for _, other := range []test{{name: "TestStandbyBriefly"}, {name: "TestSearch", uses: long.uses}} {
		if got := (change{"region/pair.go"}).reason(features, "e2e", other); got != "" {
			t.Errorf("%s is selected for %s", other.name, got)
		}
	}
}

func TestChangeSince(t *testing.T) {
	dir := t.TempDir()
	write := func(name, text string) {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	commit := func(names ...string) {
		for _, name := range names {
			write(name, name)
		}
		git(t, dir, "add", ".")
		git(t, dir, "commit", "-qm", "change")
	}
	git(t, dir, "init", "-qb", "main")
	commit("same", "edited", "old")
	commit("only on main")
	git(t, dir, "checkout", "-qb", "work", "HEAD~")
	git(t, dir, "mv", "old", "new")
	commit()
	write("edited", "again")
	write("not tracked", "")
	if got, err := changeSince(dir, "main"); err != nil || !slices.Equal(got, change{"edited", "new", "old", "not tracked"}) {
		t.Errorf("got %q, %v", got, err)
	}
	if got, err := changeSince(dir, "mian"); err == nil {
		t.Errorf("an unknown base gives %q", got)
	}
}
