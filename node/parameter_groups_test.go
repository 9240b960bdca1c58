package node

import (
	"math"
	"slices"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/config"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// Parameter groups accept exactly the values that nodes accept, and offer or explain every parameter.
func TestParameterGroupsKnowSettings(t *testing.T) {
	testenv.Extended(t)
	known := map[string]parameter{}
	for _, p := range parameters {
		known[p.name] = p
		offered := slices.Contains(spec.ParameterNames(), p.name)
		err := spec.CheckParameter(p.name, "")
		if !offered && err != nil && err.Error() == "there is no such parameter" {
			t.Errorf("control/spec does not know the setting %s: declare it with Group or NotInGroups", p.name)
		}
	}
	values := []string{
		"", "0", "1", "-1", "-2", "yes", "no", "YES", "16", "64mb", "64MB", "1g", "2gb", "1kb", "10%", "101%", "-5%", "x", "1.5",
		"2147483647", "2147483648", "4294967295", "4294967296", "9223372036854775807", "9223372036854775808", "1048576", "1048575",
		"536870912", "536870913", "1073741824", "1073741825", "50 99 99.9", "50 101", "50  99", "nan", "1e1", "+5", " 5",
		"pubsub 1mb 1mb 1 normal 0 0 0", "normal  0 0 0", "normal 0 0 0", "normal 256mb 64mb 60", "replica 0 0 0", "normal 0 0", "NORMAL 1 1 1", "normal 1 1 -1",
		"noeviction", "volatile-lru", "volatile-lfu", "volatile-random", "volatile-ttl", "allkeys-lru", "allkeys-lfu", "Allkeys-Random", "allkeys-ttl",
		"debug", "Verbose", "notice", "info",
	}
	for _, name := range spec.ParameterNames() {
		atRuntime := config.Lookup(name).In(config.Runtime)
		p, ok := known[name]
		if !ok {
			t.Errorf("groups may have %s, which no node has", name)
			continue
		}
		if atRuntime != (p.set != nil) {
			t.Errorf("%s: changeable at runtime is %v, the node's is %v", name, atRuntime, p.set != nil)
		}
		if p.set == nil {
			continue
		}
		for _, v := range values {
			s := testSettings(Config{})
			s.ClientFiles = math.MaxInt64 // each node has a limit of its own, which a group cannot know
			takes := s.set(name, v) == nil
			if err := spec.CheckParameter(name, v); (err == nil) != takes {
				t.Errorf("%s %q: groups say %v, nodes take it: %v", name, v, err, takes)
			}
		}
	}
}

// A node starts with the smallest head-limit that a group accepts, and recognizes the values that it was started with.
func TestLogParametersOfAGroup(t *testing.T) {
	t.Parallel()
	n := startNode(t, func(c *Config) { c.HeadLimit, c.SegmentSize, c.LeaseTTL = 32896<<10, 8<<20, time.Minute })
	m := managedParameters{e: n.engine, s: n.settings}
	for name, value := range map[string]string{"head-limit": "32896kb", "segment-size": "8mb", "lease-ttl": "60s"} {
		if err := m.apply(name, etcdfence.Parameter{Value: value}); err != nil {
			t.Errorf("%s %s: %v", name, value, err)
		}
		if err := m.apply(name, etcdfence.Parameter{Value: "1" + value}); err != errStartParameter {
			t.Errorf("%s 1%s: %v", name, value, err)
		}
	}
}
