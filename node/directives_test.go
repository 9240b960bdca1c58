package node

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/test/testenv"
)

func disabling(t *testing.T, names ...string) *Directives {
	d := new(Directives)
	for _, name := range names {
		if effective, err := d.Disable(name); err != nil || !effective {
			t.Fatalf("disable %s: %t, %v", name, effective, err)
		}
	}
	return d
}

func TestDisabledCommandsEqualRedis(t *testing.T) {
	t.Parallel()
	names := []string{"FLUSHALL", "config", "Del"}
	var args []string
	for _, name := range names {
		args = append(args, "--rename-command", name, "")
	}
	theirs := commandtest.Talk(t, testenv.StartRedis(t, args...).Addr)
	ours := talk(t, startNode(t, func(c *Config) { c.Directives = disabling(t, names...) }))
	for _, line := range []string{
		"SET k v", "FLUSHALL", "flushall async", "CONFIG GET port", "CONFIG", "DEL k",
		"MULTI", "SET k w", "DEL k", "EXEC", "GET k",
		"COMMAND INFO flushall config|get", "COMMAND DOCS del", "COMMAND LIST FILTERBY PATTERN flush*", "COMMAND LIST FILTERBY PATTERN config*", "COMMAND GETKEYS DEL k",
		"ACL SETUSER u -flushall +config|get", "ACL DRYRUN default FLUSHALL",
		"UNLINK k", "FLUSHDB",
	} {
		if got, want := ours.Get(line), theirs.Get(line); got != want {
			t.Errorf("%s: %q, Redis: %q", line, got, want)
		}
	}
	for line, want := range map[string]string{
		`EVAL "return redis.pcall('flushall')" 0`:         "Unknown Redis command",
		`EVAL "return redis.acl_check_cmd('flushall')" 0`: "Invalid command",
		"ACL CAT dangerous":                               "flushall",
	} {
		if got, redis := ours.Get(line), theirs.Get(line); !strings.Contains(got, want) || !strings.Contains(redis, want) {
			t.Errorf("%s: %q, Redis: %q", line, got, redis)
		}
	}
	if got, want := ours.Ask("COMMAND COUNT"), fmt.Sprint(":", len(Table().All())-len(names)); got != want {
		t.Errorf("COMMAND COUNT: %s, want %s", got, want)
	}
}

func TestDisabledCommandsAreStillReplayedAndImported(t *testing.T) {
	t.Parallel()
	first := startNode(t, nil)
	talk(t, first).Expect([2]string{"SET gone 1", "+OK"}, [2]string{"FLUSHALL", "+OK"}, [2]string{"SET kept 1", "+OK"})
	cfg := first.cfg
	cfg.NodeID, cfg.Metrics, cfg.Directives = "n2", nil, disabling(t, "flushall", "set")
	second := runNode(t, cfg)
	waitRole(t, second, RoleReplica)
	testenv.Eventually(t, testenv.Patience, "the failover", func(ctx context.Context) error {
		if second.Role() == RolePrimary {
			return nil
		}
		return fmt.Errorf("not yet (%v)", first.shard.RequestHandover(ctx, etcdfence.Handover{To: "n2"}))
	})
	c := talk(t, second)
	c.Expect([2]string{"EXISTS gone", ":0"}, [2]string{"EXISTS kept", ":1"})
	if got := c.Ask("FLUSHALL"); !strings.Contains(got, "unknown command") {
		t.Errorf("FLUSHALL on the new primary: %s", got)
	}
	testenv.Eventually(t, testenv.Patience, "the import to begin", func(context.Context) error {
		if got := c.Get("IMPORT BEGIN REPLACE"); strings.HasPrefix(got, "-") {
			return fmt.Errorf("%s", got)
		}
		return nil
	})
	c.Expect([2]string{"IMPORT APPLY s 1 3 SET a 1 1 FLUSHALL 3 SET b 1", "+OK"}, [2]string{"EXISTS a", ":0"}, [2]string{"EXISTS b", ":1"})
}
