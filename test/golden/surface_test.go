package golden

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// latest is the release whose programs and surface must keep working.
const latest = "880de4e"

// What users of the latest release wrote for it runs today and gets the same answers, and nothing
// that they saw is gone: no command, flag, metric or field.
func TestProgramsRun(t *testing.T) {
	t.Parallel() // it waits most of the time, as TestDataOpens does
	r, program := Open(t, latest), testenv.Redoubt(t)
	tools, err := r.Install(testenv.Root(t), program)
	if err != nil {
		t.Fatal(err)
	}
	// The programs were recorded without a failover, and before the data was old enough for a new snapshot.
	l := r.Start(t, program, "--lease-ttl", "30s", "--snapshot-age", "0")
	serves(t, l.Cluster(Cluster, User, Password))
	hasResources(t, r, l)
	now, failed := r.Surface(l, tools)
	then := ParseSurface(r.Read(surfaceFile))
	for what, err := range failed {
		t.Error(err)
		maps.DeleteFunc(then, func(thing string, _ map[string]bool) bool { return strings.HasPrefix(thing, what) })
	}
	if missing := now.Lacks(then); len(missing) > 0 {
		t.Errorf("gone, or changed:\n%s", strings.Join(missing, "\n"))
	}
	l.Stop()
}

// The configuration files of the latest release are read: each key of node, agent and control.
func TestConfigurationIsRead(t *testing.T) {
	values := map[string]string{"": "true", "int": "1", "uint": "1", "string": "x", "strings": "x", "stringArray": "x=http://127.0.0.1:2379", "size": "1MiB", "duration": "1s"}
	values["stringToString"] = "segment-age=1s"
	released := ParseSurface(Open(t, latest).Read(surfaceFile))
	for _, command := range []string{"node", "agent", "control"} {
		var config strings.Builder
		if released["redoubt "+command] == nil {
			t.Fatalf("%s has no flags of redoubt %s", surfaceFile, command)
		}
		flags := strings.Join(slices.Collect(maps.Keys(released["redoubt "+command])), "\n")
		for _, f := range regexp.MustCompile(`(?m)^--([\w-]+) ?(\w*)$`).FindAllStringSubmatch(flags, -1) {
			if f[1] != "config" && f[1] != "explain-config" { // these two are about the file
				fmt.Fprintf(&config, "%s: %s\n", f[1], values[f[2]])
			}
		}
		config.WriteString("no-such-key: 1\n") // nothing is started with it
		file := filepath.Join(t.TempDir(), "config.yaml")
		if err := os.WriteFile(file, []byte(config.String()), 0o600); err != nil {
			t.Fatal(err)
		}
		out, code, err := testenv.Run(t.Context(), testenv.Command{Name: command, Path: testenv.Redoubt(t), Args: []string{command, "--config", file}, Env: environment})
		if err != nil || code != 2 || !strings.Contains(out, `unknown key "no-such-key"`) {
			t.Errorf("redoubt %s does not read\n%sexit code %d, %v: %s", command, &config, code, err, out)
		}
	}
}
