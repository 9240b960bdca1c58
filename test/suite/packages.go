package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// listed is what go list says about a package.
type listed struct {
	ImportPath, Dir                    string
	Module                             struct{ Path string }
	GoFiles, TestGoFiles, XTestGoFiles []string
	Imports, TestImports, XTestImports []string
}

func (l listed) path() string { return strings.TrimPrefix(l.ImportPath, l.Module.Path+"/") }

func (l listed) testFiles() []string { return slices.Concat(l.TestGoFiles, l.XTestGoFiles) }

var (
	brokenTest  = regexp.MustCompile(`\nfunc TestBroken`)
	concurrency = regexp.MustCompile(`\bgo [\w.]+\(|\.Go\(|AfterFunc\(|"sync|"net/http/httptest"`)
)

// mentions reports whether one of the package's files matches. An unreadable file does, so that go test reports it.
func (l listed) mentions(pattern *regexp.Regexp, files []string) bool {
	return slices.ContainsFunc(files, func(file string) bool {
		text, err := os.ReadFile(filepath.Join(l.Dir, file))
		return err != nil || pattern.Match(text)
	})
}

// list returns the packages by their paths in the module.
func (s *suite) list(args ...string) (map[string]listed, error) {
	cmd := exec.Command("go", append([]string{"list", "-json=ImportPath,Dir,Module,GoFiles,TestGoFiles,XTestGoFiles,Imports,TestImports,XTestImports"}, args...)...)
	cmd.Dir, cmd.Env, cmd.Stderr = s.dir, s.plainEnv, s.out
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("go list: %w", err)
	}
	all := map[string]listed{}
	for d := json.NewDecoder(bytes.NewReader(out)); d.More(); {
		var l listed
		if err := d.Decode(&l); err != nil {
			return nil, fmt.Errorf("go list: %w", err)
		}
		all[l.path()], s.module = l, l.Module.Path
	}
	return all, nil
}

// findPackages returns the packages that have tests in any build, and notes those tests and their imports.
func (s *suite) findPackages(patterns []string) ([]pkg, error) {
	race, err := s.list(append([]string{"-tags=race"}, patterns...)...)
	if err != nil {
		return nil, err
	}
	plain, err := s.list(patterns...)
	if err != nil {
		return nil, err
	}
	broken, err := s.list(append([]string{"-tags=broken"}, patterns...)...)
	if err != nil {
		return nil, err
	}
	s.imports, s.tests = map[string][]string{}, map[string][]test{}
	var pkgs []pkg
	for _, path := range slices.Sorted(maps.Keys(plain)) {
		l := plain[path]
		taggedFiles := slices.DeleteFunc(broken[path].testFiles(), func(file string) bool { return slices.Contains(l.testFiles(), file) })
		tagged := l.mentions(brokenTest, taggedFiles)
		if tagged || len(l.testFiles())+len(race[path].testFiles()) > 0 {
			pkgs = append(pkgs, pkg{path, tagged, l.mentions(concurrency, slices.Concat(l.GoFiles, race[path].testFiles()))})
			files := slices.Concat(l.testFiles(), race[path].testFiles(), taggedFiles)
			slices.Sort(files)
			s.tests[path] = readTests(l.Dir, slices.Compact(files), s.tier.picks())
			for i, t := range s.tests[path] {
				s.tests[path][i].tagged = slices.Contains(taggedFiles, t.file)
			}
			s.imports[path] = slices.Concat(l.Imports, l.TestImports, l.XTestImports)
		}
	}
	return pkgs, nil
}
