package node

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/config"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// TestManagedParameters: they are set on primary and replica while these run, go back when
// they are taken away, and one that is no good changes nothing.
func TestManagedParameters(t *testing.T) {
	n1 := startNode(t, func(c *Config) { c.ManagedParameters = true })
	cfg := n1.cfg
	cfg.NodeID = "n2"
	n2 := runNode(t, cfg)
	waitRole(t, n2, RoleReplica)
	put := func(name, value string) {
		t.Helper()
		key := "/redoubt/" + n1.cfg.Cluster + "/parameters/" + name
		var err error
		if value == "" {
			_, err = etcd.Delete(t.Context(), key)
		} else {
			_, err = etcd.Put(t.Context(), key, fmt.Sprintf(`{"value":%q}`, value))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	clients := []*commandtest.Talker{talk(t, n1), talk(t, n2)}
	// A second is what a change may take.
	becomes := func(name, want string) {
		t.Helper()
		for _, c := range clients {
			becomesConfig(t, c, name, want)
		}
	}
	put("slowlog-max-len", "7")
	put("hash-max-listpack-entries", "33")
	becomes("slowlog-max-len", "7")
	becomes("hash-max-listpack-entries", "33")
	put("slowlog-max-len", "many")
	put("no-such-parameter", "1")
	put("databases", "99")
	put("hash-max-listpack-entries", "34")
	becomes("hash-max-listpack-entries", "34")
	becomes("slowlog-max-len", "7")
	put("slowlog-max-len", "")
	becomes("slowlog-max-len", "128")
}

// becomesConfig asks until a parameter has the value that is wanted.
func becomesConfig(t *testing.T, c *commandtest.Talker, name, want string) {
	t.Helper()
	testenv.Eventually(t, soon, name+" to be "+want, func(context.Context) error {
		c.Ask("CONFIG GET " + name) // the length of the array
		var value string
		for range 4 {
			value = c.Line()
		}
		if value != want {
			return errors.New(value)
		}
		return nil
	})
}

func TestManagedParametersUpdate(t *testing.T) {
	n := startNode(t, nil)
	m := managedParameters{e: n.engine, s: n.settings}
	step := func(wantChanged, wantProblems int, all map[string]etcdfence.Parameter) {
		t.Helper()
		n.engine.Lock()
		defer n.engine.Unlock()
		if changed, problems := m.update(all); len(changed) != wantChanged || len(problems) != wantProblems {
			t.Errorf("changed %v, problems %v", changed, problems)
		}
	}
	a := etcdfence.Parameter{Value: "5"}
	step(1, 0, map[string]etcdfence.Parameter{"timeout": a})
	step(0, 0, map[string]etcdfence.Parameter{"timeout": a})
	bad := map[string]etcdfence.Parameter{"timeout": {Value: "x"}, "nosuch": a, "hll-sparse-max-bytes": {Err: errors.New("bad")}}
	step(0, 3, bad)
	step(0, 0, bad) // told once
	step(1, 0, nil)
}

func TestManagedNodeRefusesToChangeTheClustersSettings(t *testing.T) {
	t.Parallel()
	n := startNode(t, func(c *Config) { c.ManagedParameters = true })
	c := talk(t, n)
	update := "`redoubt cluster update " + n.cfg.Cluster
	for _, refused := range []struct{ name, value, command string }{
		{"log-retention", "30d", update + " --set log-retention=VALUE`"},
		{"maxmemory-policy", "allkeys-lru", update + " --set maxmemory-policy=VALUE`"},
		{"lua-time-limit", "1", update + " --set busy-reply-threshold=VALUE`"},
		{"client-output-buffer-limit", `"normal 0 0 0 pubsub 0 0 0"`, update + " --set client-output-buffer-limit=VALUE`"},
		{"maxmemory", "1gb", update + " --node-memory SIZE`"},
		{"requirepass", "(set)", "`redoubt user update`"},
		{"auto-aof-rewrite-percentage", "7", "`redoubt snapshot create`"},
		{"tls-protocols", "TLSv1.2", "`redoubt agent --node-config`"},
	} {
		before := c.Get("CONFIG GET slowlog-max-len " + refused.name)
		got := c.Ask("CONFIG SET slowlog-max-len 1 " + refused.name + " " + refused.value)
		if !strings.HasPrefix(got, "-ERR CONFIG SET failed (possibly related to argument '"+refused.name+"')") || !strings.Contains(got, refused.command) {
			t.Errorf("%s: got %q, want a refusal that names %s", refused.name, got, refused.command)
		}
		if after := c.Get("CONFIG GET slowlog-max-len " + refused.name); after != before {
			t.Errorf("%s has become %s", before, after)
		}
	}

	for _, accepted := range []string{
		"notify-keyspace-events Egx", // Spring Session
		"slowlog-log-slower-than 0 latency-monitor-threshold 5 loglevel debug",
		`save "" stop-writes-on-bgsave-error no`,
		// The current values, in other words.
		"maxmemory-policy NOEVICTION proto-max-bulk-len 512mb verify-interval 1440m",
		`client-output-buffer-limit "replica 256mb 64mb 60"`,
	} {
		c.Expect([2]string{"CONFIG SET " + accepted, "+OK"})
	}
	becomesConfig(t, c, "latency-monitor-threshold", "5")
	becomesConfig(t, c, "verify-interval", "24h")
}

// Tools write back what they have read.
func TestManagedNodeAcceptsItsCurrentSettings(t *testing.T) {
	s := testSettings(Config{ManagedParameters: true, MaxClients: 100})
	for _, p := range parameters {
		if p.set == nil || config.Lookup(p.name).NoEffect {
			continue
		}
		if _, err := s.setAll([]change{{p, valueOf(s, p.name)}}); err != nil {
			t.Errorf("%s: %v", p.name, err)
		}
	}
}
