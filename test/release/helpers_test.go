package release

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/test/testenv"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// try returns what a command prints; an exit code is an error.
func try(ctx context.Context, args ...string) (string, error) {
	out, code, err := testenv.Run(ctx, testenv.Command{Name: args[0], Path: args[0], Args: args[1:]})
	if err == nil && code != 0 {
		err = fmt.Errorf("%q: exit code %d\n%s", args, code, out)
	}
	return out, err
}

func run(t *testing.T, args ...string) string {
	t.Helper()
	out, err := try(t.Context(), args...)
	check(t, err)
	return out
}

// await repeats a command until it succeeds and prints want.
func await(t *testing.T, want string, args ...string) (out string) {
	t.Helper()
	testenv.Eventually(t, patience, strings.Join(args, " "), func(ctx context.Context) (err error) {
		if out, err = try(ctx, args...); err == nil && !strings.Contains(out, want) {
			err = fmt.Errorf("no %q in:\n%s", want, out)
		}
		return err
	})
	return out
}

func script(t *testing.T, name string) string { return filepath.Join(testenv.Root(t), "scripts", name) }

func read(t *testing.T, path string) string {
	t.Helper()
	b, err := os.ReadFile(path)
	check(t, err)
	return string(b)
}

func write(t *testing.T, path, text string) {
	t.Helper()
	check(t, os.MkdirAll(filepath.Dir(path), 0o755))
	check(t, os.WriteFile(path, []byte(text), 0o644))
}

func contains(t *testing.T, text string, wants ...string) {
	t.Helper()
	for _, want := range wants {
		if !strings.Contains(text, want) {
			t.Errorf("no %q in:\n%.3000s", want, text)
		}
	}
}
