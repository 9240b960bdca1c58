package etcdkeys

import (
	"go/scanner"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// spelledRoot matches a string literal in which a root begins a path. Import paths and /var/lib/redoubt/ do not match.
var spelledRoot = regexp.MustCompile(`[^\w./-]/redoubt(-control|-etcds|-server|/)`)

// Tests may spell keys, because they then check the layout independently.
func TestNoOtherProductCodeSpellsKeys(t *testing.T) {
	module := os.DirFS(moduleRoot(t))
	own := 0
	err := fs.WalkDir(module, ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && name != "." && !holdsProductCode(entry.Name()):
			return fs.SkipDir
		case !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go"):
			return nil
		}
		source, err := fs.ReadFile(module, name)
		if err != nil {
			return err
		}
		literals := spelledKeys(source)
		if strings.HasSuffix(name, "/etcdkeys/etcdkeys.go") {
			own = len(literals)
		} else if len(literals) > 0 {
			t.Errorf("%s spells %s: use package etcdkeys", name, strings.Join(literals, ", "))
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if own != len(Roots()) {
		t.Errorf("the search found %d roots in this package, want %d", own, len(Roots()))
	}
}

func TestSpelledKeys(t *testing.T) {
	for source, want := range map[string][]string{
		`key := "/redoubt/" + cluster`:                  {`"/redoubt/"`},
		`fmt.Sprintf("/redoubt-control/ca/%s", name)`:   {`"/redoubt-control/ca/%s"`},
		"regexp.MustCompile(`^/redoubt-server/(.*)`)":   {"`^/redoubt-server/(.*)`"},
		`// The key is "/redoubt-etcds/<name>".`:        nil,
		`import "github.com/redoubtdb/redoubt/wal"`:     nil,
		`dir, unit := "/var/lib/redoubt/", "redoubt/1"`: nil,
	} {
		if got := spelledKeys([]byte(source)); !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", source, got, want)
		}
	}
}

// spelledKeys returns the string literals in Go source that spell a root.
func spelledKeys(source []byte) (literals []string) {
	var s scanner.Scanner
	s.Init(token.NewFileSet().AddFile("", -1, len(source)), source, nil, 0)
	for {
		_, kind, text := s.Scan()
		if kind == token.EOF {
			return literals
		}
		if kind == token.STRING && spelledRoot.MatchString(text) {
			literals = append(literals, text)
		}
	}
}

// holdsProductCode is false for hidden folders, and for those of tests and their helpers, such as etcdtest.
func holdsProductCode(folder string) bool {
	return !strings.HasPrefix(folder, ".") && !strings.HasSuffix(folder, "test") && folder != "testdata" && folder != "bench"
}

func moduleRoot(t *testing.T) string {
	t.Helper()
	dir, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	for ; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			return dir
		}
	}
	t.Fatal("no go.mod above the working directory")
	return ""
}
