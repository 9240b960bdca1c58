package main

import (
	"fmt"
	"go/ast"
	"os/exec"
	"path"
	"regexp"
	"slices"
	"strings"
)

// A change is a list of files, relative to the module.
type change []string

// changeSince returns what differs in the work tree from its merge base with a commit, including untracked files.
func changeSince(dir, base string) (change, error) {
	var c change
	for _, args := range [][]string{
		{"diff", "-z", "--name-only", "--no-renames", "--merge-base", "--end-of-options", base, "--"},
		{"ls-files", "-z", "--others", "--exclude-standard"},
	} {
		out, err := runGit(dir, args...)
		if err != nil {
			return nil, fmt.Errorf("list the changes since %q: %w", base, err)
		}
		c = append(c, splitPaths(out)...)
	}
	return c, nil
}

// oldTestCode returns the text of the declarations that the changed test files had at the merge base with a commit.
func oldTestCode(dir, base string) (map[string]bool, error) {
	commit, err := runGit(dir, "merge-base", "--end-of-options", base, "HEAD")
	if err != nil {
		return nil, err
	}
	commit = strings.TrimSpace(commit)
	files, err := runGit(dir, "diff", "-z", "--name-only", "--no-renames", "--diff-filter=MD", commit, "--", "*_test.go")
	if err != nil {
		return nil, err
	}

	code := map[string]bool{}
	for _, file := range splitPaths(files) {
		text, err := runGit(dir, "show", commit+":"+file)
		if err != nil {
			return nil, err
		}
		// If the file did not parse, all of its tests count as new.
		_ = eachDeclaration(file, text, func(s snippet, _ ast.Node) { code[s.text] = true })
	}
	return code, nil
}

// readChange notes what the tier needs to know about the change since a commit.
func (s *suite) readChange(base string) (err error) {
	s.change, err = changeSince(s.dir, base)
	if err == nil && s.tier == stress {
		s.oldCode, err = oldTestCode(s.dir, base)
	}
	return err
}

func runGit(dir string, args ...string) (string, error) {
	var stderr strings.Builder
	cmd := exec.Command("git", args...)
	cmd.Dir, cmd.Stderr = dir, &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("git %s: %w: %s", args[0], err, strings.TrimSpace(stderr.String()))
	}
	return string(out), nil
}

// splitPaths splits what git prints with -z.
func splitPaths(out string) []string {
	return strings.FieldsFunc(out, func(r rune) bool { return r == 0 })
}

// touches reports whether a file has changed whose path begins with source, or matches it. Tests do not count.
func (c change) touches(source string) bool {
	return slices.ContainsFunc(c, func(file string) bool {
		matches, _ := path.Match(source, file) // a test checks the patterns
		return (matches || strings.HasPrefix(file, source)) && !strings.HasSuffix(file, "_test.go")
	})
}

// reason says why the change needs a long test. It is empty if the change does not.
func (c change) reason(features []feature, pkg string, t test) string {
	if !t.long() {
		return ""
	}
	for _, f := range features {
		if slices.ContainsFunc(strings.Fields(f.sources), c.touches) && f.covers(pkg, t) {
			return f.name
		}
	}
	switch {
	case c.touches(pkg + "/"):
		return "its package"
	case slices.ContainsFunc(t.code, func(s snippet) bool { return slices.Contains(c, path.Join(pkg, s.file)) }):
		return "its source"
	case slices.Contains(c, "go.mod"):
		return "dependencies"
	}
	return ""
}

// edits says which of the test's code the change adds or edits. It is empty if none. Code that has only moved,
// even to another package, is in oldCode.
func (c change) edits(oldCode map[string]bool, pkg string, t test) string {
	for _, s := range t.code {
		if oldCode[s.text] || !slices.Contains(c, path.Join(pkg, s.file)) {
			continue
		}
		if s.name == t.name {
			return "its source"
		}
		return "uses " + s.name
	}
	return ""
}

// A feature connects code with its long tests in other packages.
type feature struct {
	name    string
	sources string // prefixes or patterns of paths, separated by white space
	tests   string // a regular expression that matches a part of "package/file_test.go TestName", in any case
}

func (f feature) covers(pkg string, t test) bool {
	return regexp.MustCompile("(?i)" + f.tests).MatchString(path.Join(pkg, t.file) + " " + t.name)
}
