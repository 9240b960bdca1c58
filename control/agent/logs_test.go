package agent

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestRotate(t *testing.T) {
	path := filepath.Join(t.TempDir(), "log")
	l := logs{size: 10, keep: 2}
	must(t, l.rotate(path)) // there is none
	f, err := os.OpenFile(path, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	must(t, err)
	defer f.Close()
	read := func(suffix string) string {
		b, err := os.ReadFile(path + suffix)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			t.Fatal(err)
		}
		return string(b)
	}
	for i := range 4 {
		_, err := fmt.Fprintf(f, "line %d\n", i)
		must(t, err)
		must(t, l.rotate(path)) // too small
		_, err = fmt.Fprintf(f, "more %d\n", i)
		must(t, err)
		must(t, l.rotate(path))
	}
	_, err = fmt.Fprint(f, "new\n") // to where the file begins now
	must(t, err)
	if got := []string{read(""), read(".1"), read(".2"), read(".3")}; !slices.Equal(got, []string{"new\n", "line 3\nmore 3\n", "line 2\nmore 2\n", ""}) {
		t.Errorf("%q", got)
	}
}

func TestExitReasons(t *testing.T) {
	path := filepath.Join(t.TempDir(), "log")
	var many strings.Builder
	for i := range 2000 {
		fmt.Fprintf(&many, "redoubt: line %d\n", i)
	}
	for name, c := range map[string]struct {
		content string
		offset  int64
		want    []string
	}{
		"nothing":                {"", 0, nil},
		"nothing of its own":     {"redoubt: other\n", 15, nil},
		"an error":               {"other\nredoubt: bad flag\nRun help", 6, []string{"redoubt: bad flag"}},
		"a panic":                {"a\npanic: oh\n\ngoroutine 1\n", 0, []string{"panic: oh"}},
		"rotated since":          {"fatal error: a\n", 100, []string{"fatal error: a"}},
		"no text":                {"panic: \xff\n", 0, []string{"panic: \uFFFD"}},
		"a long line":            {"panic: " + strings.Repeat("x", 600), 0, []string{"panic: " + strings.Repeat("x", 493) + "..."}},
		"more than is looked at": {strings.Repeat("y", 9000) + "\npanic: z\n", 0, []string{"panic: z"}},
		"the end of a long line": {"ypanic: " + strings.Repeat("y", tailBytes-len("panic: ")), 0, nil},
	} {
		must(t, os.WriteFile(path, []byte(c.content), 0o600))
		if got := exitReasons(path, c.offset); !slices.Equal(got, c.want) {
			t.Errorf("%s: %q", name, got)
		}
	}
	must(t, os.WriteFile(path, []byte(many.String()), 0o600))
	if got := exitReasons(path, 0); len(got) != exitLines || got[exitLines-1] != "redoubt: line 1999" {
		t.Errorf("of many: %q", got)
	}
	if got := exitReasons(path+"x", 0); got != nil {
		t.Errorf("of none: %q", got)
	}
}
