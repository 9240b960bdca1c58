package main

import (
	"os"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/redoubtdb/redoubt/test/testenv"
)

func TestLinuxOnlyCallIsFound(t *testing.T) {
	testenv.NeedsPrograms(t)
	dir := t.TempDir()
	if err := os.CopyFS(dir, fstest.MapFS{
		"go.mod": {Data: []byte("module sample\ngo 1.27\n")},
		"a.go":   {Data: []byte("package a\nimport \"syscall\"\nfunc F() { syscall.EpollCreate1(0) }\n")},
	}); err != nil {
		t.Fatal(err)
	}
	if err := check(dir, "linux/arm64"); err != nil {
		t.Errorf("linux: %v", err)
	}
	if err := check(dir, "darwin/arm64"); err == nil || !strings.Contains(err.Error(), "undefined: syscall.EpollCreate1") {
		t.Errorf("darwin: %v", err)
	}
}
