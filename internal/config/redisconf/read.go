// Package redisconf reads a redis.conf and decides what becomes of each directive: it is applied,
// ignored with a reason, or refused with what to do. None is dropped silently, and none is ignored
// whose loss would open a node to more clients or commands. No verdict quotes a password.
package redisconf

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/redoubtdb/redoubt/internal/resp"
	"github.com/redoubtdb/redoubt/internal/text/textfile"
)

// maxFiles is how many files may be read for one configuration. It ends includes that go in a circle.
const maxFiles = 1000

// Directive is a line of a file.
type Directive struct {
	File string
	Line int
	Name string // in lower case
	Args []string
}

// String says which line it is, without its values.
func (d Directive) String() string { return fmt.Sprintf("%s: line %d: %s", d.File, d.Line, d.Name) }

var (
	lineEnd = regexp.MustCompile(`\r+\n|\n|\r`)
	// A name, blanks, and anything but YAML's colon.
	directive = regexp.MustCompile(`^[A-Za-z][\w-]*[ \t]+([^:\s]|:\S)`)
)

// lines yields those that say something, with their numbers.
func lines(text []byte) func(func(int, string) bool) {
	return func(yield func(int, string) bool) {
		for i, line := range lineEnd.Split(string(text), -1) {
			if line = strings.Trim(line, " \t"); line != "" && line[0] != '#' && !yield(i+1, line) {
				return
			}
		}
	}
}

// Is tells a redis.conf from YAML, by its first line that says something.
func Is(content []byte) bool {
	text, _ := textfile.Decode(content) // whoever parses it reports that
	for _, line := range lines(text) {
		return directive.MatchString(line)
	}
	return false
}

// Read returns the directives of a file's content, with those of included files in their place.
func Read(path string, content []byte) ([]Directive, error) {
	var r reader
	err := r.read(path, content)
	return r.all, err
}

type reader struct {
	all   []Directive
	dir   string // that Redis would be working in by now
	files int
}

func (r *reader) read(path string, content []byte) error {
	all, err := parse(path, content)
	if err != nil {
		return err
	}
	for _, d := range all {
		if d.Name == "include" {
			if err := r.include(d); err != nil {
				return err
			}
			continue
		}
		r.all, r.dir = append(r.all, d), dirAfter(r.dir, d)
	}
	return nil
}

func (r *reader) include(d Directive) (err error) {
	if len(d.Args) != 1 {
		return fmt.Errorf("%v: %w", d, errOneValue)
	}
	paths := []string{within(r.dir, d.Args[0])}
	if strings.ContainsAny(d.Args[0], "*?[") {
		if paths, err = filepath.Glob(paths[0]); err != nil {
			return fmt.Errorf("%v: %w", d, err)
		}
	}
	for _, path := range paths {
		if r.files++; r.files > maxFiles {
			return fmt.Errorf("%v: more than %d files; check whether one includes itself", d, maxFiles)
		}
		content, err := os.ReadFile(path)
		if err != nil {
			return fmt.Errorf("%v: %w", d, err)
		}
		if err := r.read(path, content); err != nil {
			return err
		}
	}
	return nil
}

var errOneValue = errors.New("takes one value; put text with spaces in quotes, and comments on lines of their own")

var name = regexp.MustCompile(`^[\w.-]+$`)

func parse(path string, content []byte) (all []Directive, err error) {
	text, err := textfile.Decode(content)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	for number, line := range lines(text) {
		words, ok := resp.SplitArgs([]byte(line))
		switch {
		case !ok:
			return nil, fmt.Errorf("%s: line %d: a quote is not closed, or has no space after it", path, number)
		case len(words) == 0 || !name.Match(words[0]):
			return nil, fmt.Errorf(`%s: line %d: write all lines as "name value" (redis.conf), or all as "flag: value" (YAML)`, path, number)
		}
		d := Directive{File: path, Line: number, Name: strings.ToLower(string(words[0]))}
		for _, word := range words[1:] {
			d.Args = append(d.Args, string(word))
		}
		all = append(all, d)
	}
	return all, nil
}

// dirAfter follows Redis, which changes its working directory when it reads dir.
func dirAfter(dir string, d Directive) string {
	if d.Name == "dir" && len(d.Args) == 1 {
		return within(dir, d.Args[0])
	}
	return dir
}

func within(dir, path string) string {
	if path == "" || filepath.IsAbs(path) {
		return path
	}
	return filepath.Join(dir, path)
}
