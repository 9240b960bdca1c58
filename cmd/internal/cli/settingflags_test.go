package cli

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/internal/app/dev"
	"github.com/redoubtdb/redoubt/internal/config"
	"github.com/redoubtdb/redoubt/node"
	"github.com/redoubtdb/redoubt/snapshot"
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

	fields = new(devOptions).fields()
	for _, s := range config.DevFlags() {
		if fields[s.Name] == nil {
			t.Errorf("--%s of redoubt dev is declared and has no field", s.Name)
		}
		delete(fields, s.Name)
	}
	for name := range config.FieldsOf(&node.Config{}) {
		delete(fields, name) // dev has a field for each, and a flag for some
	}
	if len(fields) > 0 {
		t.Errorf("used by redoubt dev and not declared in internal/config: %v", slices.Sorted(maps.Keys(fields)))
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
	return "77"
}

func TestEveryFlagIsReadFromEverySource(t *testing.T) {
	defaults, _, _ := nodeFrom(t, nil, nil, "")
	for s := range config.In(config.Node) {
		value := otherValue(s)
		want, _, _ := nodeFrom(t, typedArgs(newRoot(), []string{"node", "--" + s.Name + "=" + value}), nil, "")
		if differ(*defaults, *want) == "" {
			t.Errorf("--%s=%s changes nothing", s.Name, value)
		}
		check := func(got *nodeOptions, _ *sources, err error) {
			t.Helper()
			if diff := differ(*want, *got); err != nil || diff != "" {
				t.Errorf("%s %s: %v %s", s.Name, value, err, diff)
			}
		}
		check(nodeFrom(t, nil, map[string]string{envName(s.Name): value}, ""))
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
		if _, _, err := devRedisConf(newDev(), confFile(t, s.Name+" "+value), &c); err != nil || c.Fields().Text(s.Name) != value {
			t.Errorf("%s %s: %v, and dev has %q", s.Name, value, err, c.Fields().Text(s.Name))
		}
	}
}

// Other commands and Go programs get these defaults from constants.
func TestDeclaredDefaultsEqualConstants(t *testing.T) {
	var o devOptions
	for _, s := range config.DevFlags() {
		o.fields().SetDefault(s)
	}
	want := snapshotOptions{
		percentage: node.DefaultLogPercentage, minLog: node.DefaultMinLog, age: node.DefaultSnapshotAge, keep: node.DefaultKeepSnapshots,
		segments: node.DefaultSnapshotSegments, replayTime: node.DefaultReplayTime, retention: snapshot.Retention{For: snapshot.DefaultRetention, MaxBytes: dev.RetainedBytes},
	}
	if diff := differ(want, o.snapshots); diff != "" || o.cfg.Dir != defaultDir {
		t.Errorf("directory %s; %s", o.cfg.Dir, diff)
	}
}
