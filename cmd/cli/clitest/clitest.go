// Package clitest has the helpers that the tests of several command packages share.
package clitest

import (
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
)

// WantContains reports an error for each of wants that got does not contain. what names got in the message.
func WantContains(t *testing.T, what, got string, wants ...string) {
	t.Helper()
	for _, want := range wants {
		if !strings.Contains(got, want) {
			t.Errorf("%s: no %q in\n%s", what, want, got)
		}
	}
}

// ConfFile writes a temporary redis.conf, replacing SELF in text with its path, and returns that path.
func ConfFile(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "redis.conf")
	if err := os.WriteFile(path, []byte(strings.ReplaceAll(text, "SELF", path)), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// Diff describes two values that are not deeply equal, or returns "".
func Diff(want, got any) string {
	if reflect.DeepEqual(want, got) {
		return ""
	}
	return fmt.Sprintf("got  %+v\nwant %+v", got, want)
}
