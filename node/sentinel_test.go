package node

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// TestSentinelFindsThePrimary: any node of a cluster knows who leads and who else can be asked,
// before and after a hand-over; while nobody leads it names nobody.
func TestSentinelFindsThePrimary(t *testing.T) {
	t.Parallel()
	n1 := startNode(t, func(c *Config) { c.LeaseTTL, c.SentinelListen = 10*time.Second, "127.0.0.1:0" })
	cfg := n1.cfg
	cfg.NodeID = "n2"
	n2 := runNode(t, cfg)
	waitRole(t, n2, RoleReplica)
	find := func(n *Node, want string) {
		t.Helper()
		c := redis.NewSentinelClient(&redis.Options{Addr: n.SentinelAddr(), MaxRetries: -1})
		defer c.Close()
		testenv.Eventually(t, testenv.Patience, "the sentinel to name "+want, func(ctx context.Context) error {
			at, err := c.GetMasterAddrByName(ctx, cfg.Cluster).Result()
			if err != nil {
				return err
			}
			if got := net.JoinHostPort(at[0], at[1]); got != want {
				return fmt.Errorf("it names %s", got)
			}
			others, err := c.Sentinels(ctx, cfg.Cluster).Result()
			if err != nil || len(others) != 1 {
				return fmt.Errorf("other sentinels: %v, %w", others, err)
			}
			return nil
		})
	}
	find(n1, n1.Addr())
	find(n2, n1.Addr())
	if err := n1.shard.RequestHandover(t.Context(), etcdfence.Handover{To: "n2"}); err != nil {
		t.Fatal(err)
	}
	waitRole(t, n2, RolePrimary)
	find(n2, n2.Addr())
	find(n1, n2.Addr())
}

// TestWhoASentinelHasSentGoesOn: a client that was told where the primary is, and never asks again, goes on
// after a hand-over on the same connection. One that reads from a replica stays there.
func TestWhoASentinelHasSentGoesOn(t *testing.T) {
	t.Parallel()
	first, second := relayed(t, func(c *Config) { c.SentinelListen = "127.0.0.1:0" })
	writer, reader := commandtest.Talk(t, first.Addr()), commandtest.Talk(t, first.Addr())
	reader.Expect([2]string{"READONLY", "+OK"})
	writer.Expect([2]string{"SELECT 3", "+OK"}, [2]string{"SET k 1", "+OK"})
	nodes := []*Node{first, second}
	for i := range 4 {
		from, to := nodes[i%2], nodes[(i+1)%2]
		waitRole(t, from, RolePrimary)
		if err := from.shard.RequestHandover(t.Context(), etcdfence.Handover{To: to.cfg.NodeID}); err != nil {
			t.Fatal(err)
		}
		if i%2 == 0 {
			waitRole(t, from, RoleReplica)
			if got := reader.Ask("SET k 0"); !strings.HasPrefix(got, "-READONLY") {
				t.Errorf("a write of who reads from a replica: %s", got)
			}
		}
		writer.Expect([2]string{"INCR k", fmt.Sprint(":", i+2)})
		waitRole(t, to, RolePrimary)
		waitRole(t, from, RoleReplica)
	}
}

// In Sentinel mode, a former primary forwards the commands that read the script cache.
func TestSentinelModeForwardsScriptCacheReads(t *testing.T) {
	t.Parallel()
	first, second := relayed(t, func(c *Config) { c.SentinelListen = "127.0.0.1:0" })
	exists, show := commandtest.Talk(t, first.Addr()), commandtest.Talk(t, first.Addr())
	sha := exists.Get(`SCRIPT LOAD "return 1"`)
	show.Expect([2]string{"PING", "+PONG"})
	if err := first.shard.RequestHandover(t.Context(), etcdfence.Handover{To: second.cfg.NodeID}); err != nil {
		t.Fatal(err)
	}
	waitRole(t, second, RolePrimary)
	waitRole(t, first, RoleReplica)
	got := []string{exists.Get("SCRIPT EXISTS " + sha), show.Get("SCRIPT SHOW " + sha), exists.Get("ROLE"), show.Get("ROLE")}
	if got[0] != "[:1]" || got[1] != "return 1" || !strings.HasPrefix(got[2], "[master") || !strings.HasPrefix(got[3], "[master") {
		t.Errorf("%q", got)
	}
}

// TestPresentLeader: who was heard of last is not named when it is known to be gone, or when the
// node has not heard of it for as long as its lease lasts.
func TestPresentLeader(t *testing.T) {
	t.Parallel()
	n1 := startNode(t, func(c *Config) { c.LeaseTTL = longLease })
	l := n1.presentLeader()
	if l == nil || l.NodeID != "n1" {
		t.Fatalf("the primary names %+v", l)
	}
	cfg := n1.cfg
	cfg.NodeID = "n2"
	n2, err := New(cfg) // and not run: it hears of nothing by itself
	if err != nil {
		t.Fatal(err)
	}
	defer n2.Close()
	told := &etcdfence.Leader{NodeID: "n1", TTL: 60}
	n2.leader.Led(told)
	if l := n2.presentLeader(); l != nil || n2.expectsLeader() {
		t.Errorf("a node that has heard of no renewal names %+v", l)
	}
	n2.leader.Led(&etcdfence.Leader{NodeID: "n1", TTL: 60, Epoch: 9})
	if l := n2.presentLeader(); l != nil || !n2.expectsLeader() {
		t.Errorf("a node that has not followed the next leader yet names %+v", l)
	}
	n2.leader.Led(told)
	if _, err := n2.shard.State(t.Context()); err != nil { // reads the last one
		t.Fatal(err)
	}
	if l := n2.presentLeader(); l != told {
		t.Errorf("a node that has heard of a renewal names %+v", l)
	}
	n2.leader.Led(&etcdfence.Leader{NodeID: "n2", TTL: 60})
	if l := n2.presentLeader(); l != nil {
		t.Errorf("a node that does not lead names itself: %+v", l)
	}
}

// TestRoleIsRedissInAllOfInfo: clients make one map of INFO, and some leave a node whose role is
// neither master nor slave.
func TestRoleIsRedissInAllOfInfo(t *testing.T) {
	t.Parallel()
	db := plainRedis(t, startNode(t, nil).Addr())
	for section, want := range map[string]string{"default": "master", "redoubt": "primary"} {
		text, err := db.Info(t.Context(), section).Result()
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for line := range strings.Lines(text) {
			if role, ok := strings.CutPrefix(line, "role:"); ok {
				got = append(got, strings.TrimSpace(role))
			}
		}
		if len(got) == 0 || slices.ContainsFunc(got, func(r string) bool { return r != want }) {
			t.Errorf("INFO %s has the roles %q, not %s", section, got, want)
		}
	}
}
