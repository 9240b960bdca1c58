package main

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// versions returns the version of each module that the programs are built from.
func versions(t *testing.T, dir string, programs ...string) map[string]string {
	t.Helper()
	cmd := exec.Command("go", append([]string{"-C", dir, "list", "-deps", "-f", "{{with .Module}}{{.Path}} {{.Version}}{{end}}"}, programs...)...)
	cmd.Dir, cmd.Stderr = testenv.Root(t), t.Output()
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%v: %v", cmd.Args, err)
	}
	modules := map[string]string{}
	for line := range strings.Lines(string(out)) {
		path, version, _ := strings.Cut(strings.TrimSpace(line), " ")
		modules[path] = version
	}
	return modules
}

// With another version of a library such as protobuf, the first `make test` would compile etcd twice.
func TestServersShareTheProgramsDependencies(t *testing.T) {
	testenv.NeedsPrograms(t)
	program := versions(t, ".", "./cmd/redoubt")
	for path, version := range versions(t, "tools", "go.etcd.io/etcd/server/v3", "github.com/versity/versitygw/cmd/versitygw") {
		if want, shared := program[path]; shared && version != want {
			t.Errorf("%s is %s in go.mod and %s in tools/go.mod: use the same version in both", path, want, version)
		}
	}
}
