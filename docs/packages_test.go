// Package docs holds the manual. Its tests check the links, the tests that pages name, the map of
// packages, and the size of Engine and Node.
package docs

import (
	"go/build"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const module = "github.com/redoubtdb/redoubt/"

// folderRow matches a row of the table of folders.
var folderRow = regexp.MustCompile("(?m)^\\| \\[`(\\w+)`")

// readFolders returns the folders that ARCHITECTURE.md lists, from the top.
func readFolders(t *testing.T) (folders []string) {
	t.Helper()
	page, err := os.ReadFile("ARCHITECTURE.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(page), "\n## Packages\n")
	section, _, _ = strings.Cut(section, "\n## ")
	for _, row := range folderRow.FindAllStringSubmatch(section, -1) {
		folders = append(folders, row[1])
	}
	return folders
}

// TestMapOfPackages checks the order of the folders in ARCHITECTURE.md against the imports, except those of tests.
func TestMapOfPackages(t *testing.T) {
	folders, imports := readFolders(t), readImports(t)
	rowOf := func(p string) int {
		folder, _, _ := strings.Cut(p, "/")
		return slices.Index(folders, folder)
	}
	for from, all := range imports {
		if isTestSupport(from) {
			continue
		}
		if rowOf(from) < 0 {
			t.Errorf("the map lacks the folder of %s", from)
		}
		if strings.Contains(from+"/", "/internal/") {
			t.Errorf("%s is in a nested internal folder", from)
		}
		for _, to := range all {
			if imports[to] != nil && (isTestSupport(to) || rowOf(to) < rowOf(from)) {
				t.Errorf("%s imports %s, which is above it in the map", from, to)
			}
		}
	}
}

func TestEachFolderHasAPackageComment(t *testing.T) {
	for _, folder := range readFolders(t) {
		p, err := build.ImportDir("../"+folder, 0)
		if err != nil {
			t.Error(err)
		} else if p.Doc == "" {
			t.Errorf("%s has no package comment that says what belongs there", folder)
		}
	}
}

// isTestSupport reports whether a package is made of tests, or only for them.
func isTestSupport(p string) bool {
	top, _, _ := strings.Cut(p, "/")
	return strings.HasSuffix(p, "test") || slices.Contains([]string{"test", "deploy", "docs", "terraform"}, top)
}

// TestImportsRunOneWay holds the finer order in testdata/order.txt against the imports. A package
// imports only those in later lines, and helpers that lead to none of the packages listed.
func TestImportsRunOneWay(t *testing.T) {
	order, err := os.ReadFile("testdata/order.txt")
	if err != nil {
		t.Fatal(err)
	}
	row, imports := readRows(string(order)), readImports(t)
	for p := range row {
		if imports[p] == nil {
			t.Errorf("the order names %s, which is no package", p)
		}
	}
	// above is a package of the order that p leads to, "" for a helper.
	var above func(p string) string
	above = func(p string) string {
		if row[p] > 0 {
			return p
		}
		for _, next := range imports[p] {
			if found := above(next); found != "" {
				return found
			}
		}
		return ""
	}
	for from := range row {
		for _, to := range imports[from] {
			switch found := above(to); {
			case found == "":
			case found != to:
				t.Errorf("%s imports %s, which the order does not name and which leads to %s", from, to, found)
			case row[to] <= row[from]:
				t.Errorf("%s imports %s, which does not stand below it", from, to)
			}
		}
	}
}

// paths matches a path, which may end in a list: server/{home,timing}.
var paths = regexp.MustCompile(`([^\s,{]+)(?:\{([^}]*)\})?`)

// readRows returns the line, from 1, that names each path. Two spaces start a comment.
func readRows(list string) map[string]int {
	row := map[string]int{}
	for i, line := range strings.Split(list, "\n") {
		names, _, _ := strings.Cut(line, "  ")
		for _, m := range paths.FindAllStringSubmatch(names, -1) {
			for end := range strings.SplitSeq(m[2], ",") {
				row[m[1]+end] = i + 1
			}
		}
	}
	return row
}

// readImports asks the go command what each of our packages imports; ours are named as the page
// does.
func readImports(t *testing.T) map[string][]string {
	t.Helper()
	cmd := exec.Command("go", "list", "-f", `{{.ImportPath}} {{join .Imports " "}}`, "./...")
	cmd.Dir = ".."
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%v: %v", cmd.Args, err)
	}
	imports := map[string][]string{}
	for _, line := range strings.Split(strings.TrimSpace(string(out)), "\n") {
		words := strings.Fields(line)
		from := strings.TrimPrefix(words[0], module)
		imports[from] = []string{}
		for _, p := range words[1:] {
			imports[from] = append(imports[from], strings.TrimPrefix(p, module))
		}
	}
	return imports
}

// TestEngineStandsAlone: what executes commands imports neither a network nor storage, nor does
// any of our packages that it leads to.
func TestEngineStandsAlone(t *testing.T) {
	imports := readImports(t)
	seen := map[string]bool{}
	var look func(p string)
	look = func(p string) {
		if seen[p] {
			return
		}
		seen[p] = true
		for _, next := range imports[p] {
			if next == "net" || strings.HasPrefix(next, "go.etcd.io/") || strings.Contains(next, "/aws-sdk-go") {
				t.Errorf("%s imports %s", p, next)
			}
			look(next)
		}
	}
	look("node/engine")
	if len(seen) < 10 {
		t.Errorf("the engine leads to %v", seen)
	}
}
