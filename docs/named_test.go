package docs

import (
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	testName = regexp.MustCompile("`(Test[A-Z]\\w*)")
	// attributed matches a list of tests followed by their packages: `TestA`, `TestB` (wal, snapshot).
	attributed = regexp.MustCompile("((?:`Test[A-Z]\\w*`(?:,\\s)?)+)\\s\\(([a-z0-9/]+(?:,\\s[a-z0-9/]+)*)\\)")
)

// TestPagesNameTestsThatExist keeps a documented guarantee from outliving its test.
func TestPagesNameTestsThatExist(t *testing.T) {
	packagesOf := map[string][]string{}
	for _, found := range grep(t, `^func Test[A-Za-z0-9_]+`, "*_test.go") {
		file, name, _ := strings.Cut(found, ":func ")
		packagesOf[name] = append(packagesOf[name], path.Dir(file))
	}
	ofFolders, err := filepath.Glob("../*/README.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, page := range slices.Concat(manual(t), ofFolders, []string{"../README.md", "../CONTRIBUTING.md"}) {
		text, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		for _, problem := range misnamedTests(string(text), packagesOf) {
			t.Errorf("%s: %s", page, problem)
		}
	}
}

func TestMisnamedTests(t *testing.T) {
	packagesOf := map[string][]string{"TestA": {"node/server"}, "TestB": {"wal", "snapshot"}}
	for text, want := range map[string][]string{
		"`TestA` (node/server), `TestB` (wal, snapshot)": nil,
		"`TestA` (server) and `TestB` (see below)":       nil,
		"`TestC`":                       {"there is no TestC"},
		"`TestA` (node)":                {"TestA is not in node, but in node/server"},
		"`TestA`,\n`TestB` (wal)":       {"TestA is not in wal, but in node/server"},
		"`TestB` (snapshot, etcdfence)": {"TestB is not in etcdfence, but in wal, snapshot"},
	} {
		if got := misnamedTests(text, packagesOf); !slices.Equal(got, want) {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}

// misnamedTests describes the tests in text that do not exist, or not in the packages given after them.
// A package may be abbreviated to the last elements of its path.
func misnamedTests(text string, packagesOf map[string][]string) (problems []string) {
	for _, name := range testName.FindAllStringSubmatch(text, -1) {
		if packagesOf[name[1]] == nil {
			problems = append(problems, "there is no "+name[1])
		}
	}
	for _, list := range attributed.FindAllStringSubmatch(text, -1) {
		for _, name := range testName.FindAllStringSubmatch(list[1], -1) {
			actual := packagesOf[name[1]]
			for _, claimed := range strings.Fields(strings.ReplaceAll(list[2], ",", "")) {
				matches := func(dir string) bool { return strings.HasSuffix("/"+dir, "/"+claimed) }
				if actual != nil && !slices.ContainsFunc(actual, matches) {
					problems = append(problems, name[1]+" is not in "+claimed+", but in "+strings.Join(actual, ", "))
				}
			}
		}
	}
	return problems
}
