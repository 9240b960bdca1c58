package main

import (
	"fmt"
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
		var stderr strings.Builder
		cmd := exec.Command("git", args...)
		cmd.Dir, cmd.Stderr = dir, &stderr
		out, err := cmd.Output()
		if err != nil {
			return nil, fmt.Errorf("list the changes since %q: %w: %s", base, err, strings.TrimSpace(stderr.String()))
		}
		c = append(c, strings.FieldsFunc(string(out), func(r rune) bool { return r == 0 })...)
	}
	return c, nil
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
	case slices.ContainsFunc(t.files, func(file string) bool { return slices.Contains(c, path.Join(pkg, file)) }):
		return "its source"
	case slices.Contains(c, "go.mod"):
		return "dependencies"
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
