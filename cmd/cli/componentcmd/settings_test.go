package componentcmd

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/clitest"
	"github.com/redoubtdb/redoubt/cmd/cli/flags"
	"github.com/redoubtdb/redoubt/dev"
	"github.com/redoubtdb/redoubt/internal/config"
)

func TestDeclaredFlagsAndFieldsMatch(t *testing.T) {
	fields := new(nodeOptions).fields()
	for s := range config.In(config.Node) {
		if fields[s.Name] == nil {
			t.Errorf("--%s is declared and not used: give node.Config a field with the tag setting:%q", s.Name, s.Name)
		}
		delete(fields, s.Name)
	}
	if len(fields) > 0 {
		t.Errorf("used by redoubt node and not declared in internal/config: %v", slices.Sorted(maps.Keys(fields)))
	}
}

// otherValue returns a valid value that is not the setting's default.
func otherValue(s *config.Setting) string {
	switch s.Kind.Type {
	case config.TypeWord:
		return s.Kind.Words[slices.IndexFunc(s.Kind.Words, func(w string) bool { return w != s.Default })]
	case config.TypeDuration, config.TypeRetention:
		return "77s"
	}
	if s.Name == "verify-interval" { // a duration that is kept as text
		return "7d"
	}
	return "77"
}

func TestEveryFlagIsReadFromEverySource(t *testing.T) {
	defaults, _, _ := nodeFrom(t, nil, nil, "")
	for s := range config.In(config.Node) {
		value := otherValue(s)
		want, _, _ := nodeFrom(t, flags.NormalizeArgs(rootWithNode(), []string{"node", "--" + s.Name + "=" + value}), nil, "")
		if clitest.Diff(*defaults, *want) == "" {
			t.Errorf("--%s=%s changes nothing", s.Name, value)
		}
		check := func(got *nodeOptions, _ *flags.Sources, err error) {
			t.Helper()
			if diff := clitest.Diff(*want, *got); err != nil || diff != "" {
				t.Errorf("%s %s: %v %s", s.Name, value, err, diff)
			}
		}
		check(nodeFrom(t, nil, map[string]string{flags.EnvName(s.Name): value}, ""))
		check(nodeFrom(t, nil, nil, s.Name+": "+value))
		check(nodeFrom(t, nil, nil, s.Name+" "+value))
	}
}

func TestDevTakesDeclaredDirectives(t *testing.T) {
	for s := range config.In(config.DevConf) {
		if s.Name == "listen" || strings.HasPrefix(s.Name, "tls-") {
			continue // dev derives its own ports and files from these
		}
		var c dev.Config
		value := otherValue(s)
		if _, _, err := ReadDevConfig(&cobra.Command{Use: "dev"}, clitest.ConfFile(t, s.Name+" "+value), &c); err != nil || c.Fields().Text(s.Name) != value {
			t.Errorf("%s %s: %v, and dev has %q", s.Name, value, err, c.Fields().Text(s.Name))
		}
	}
}

// rootWithNode returns a command tree that has only `redoubt node`.
func rootWithNode() *cobra.Command {
	root := &cobra.Command{Use: "redoubt"}
	root.AddCommand(NewNode())
	return root
}

// A value means the same on the command line, in a variable and in both kinds of file.
func TestValuesAsTyped(t *testing.T) {
	for _, c := range [][3]string{
		{"etcd", "http://a:1, http://b:2 ,", "http://a:1,http://b:2"}, {"snapshot-age", "7d", "168h"}, {"snapshot-age", "1w", "168h"},
		{"lease-ttl", "2 S", "2s"}, {"lease-ttl", "500MS", "500ms"}, {"lease-ttl", "10sec", "10s"}, {"snapshot-age", "1.5d 30 min", "36h30m"},
		{"maxmemory", "1 GiB", "1073741824"}, {"maxmemory-policy", "AllKeys-LRU", "allkeys-lru"},
		{"encryption-key", ",", ","}, {"store-path-style", "Yes", "true"}, {"requirepass", "Yes, 2 S ", "Yes, 2 S "},
	} {
		flag, typed := c[0], c[1]
		want, _, _ := nodeFrom(t, []string{"--" + flag + "=" + c[2]}, nil, "")
		same := func(got *nodeOptions, _ *flags.Sources, err error) {
			t.Helper()
			if diff := clitest.Diff(*want, *got); err != nil || diff != "" {
				t.Errorf("%s %q: %v %s", flag, typed, err, diff)
			}
		}
		same(nodeFrom(t, flags.NormalizeArgs(rootWithNode(), []string{"node", "--" + flag + "=" + typed}), nil, ""))
		same(nodeFrom(t, nil, map[string]string{flags.EnvName(flag): typed}, ""))
		same(nodeFrom(t, nil, nil, flag+": '"+typed+"'"))
		same(nodeFrom(t, nil, nil, flag+" '"+typed+"'"))
	}
	const untouched = " --requirepass --snapshot-age=7d -- --snapshot-age=7d"
	if got := strings.Join(flags.NormalizeArgs(rootWithNode(), strings.Fields("node --etcd a, b"+untouched)), " "); got != "node --etcd a,b"+untouched {
		t.Error(got)
	}
}
