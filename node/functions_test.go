package node

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/test/testenv"
	"github.com/redoubtdb/redoubt/wal/level"
)

// Function libraries are there after a hand-over, after a restart from the log, and after one from a snapshot; they count
// in INFO, and outlive FLUSHALL.
func TestLibrariesLast(t *testing.T) { simulate(t, testLibrariesLast) }

func testLibrariesLast(t *testing.T, s simulated) {
	ctx := t.Context()
	dial := func(n *Node) *redis.Client {
		db := redis.NewClient(&redis.Options{Addr: n.Addr(), Dialer: n.cfg.Network.DialContext, DisableIdentity: true, MaxRetries: -1})
		t.Cleanup(func() { db.Close() })
		return db
	}
	has := func(n *Node, want string) {
		t.Helper()
		if got, err := dial(n).FCall(ctx, "which", nil).Text(); err != nil || got != want {
			t.Errorf("%s answers %q, %v; want %q", n.cfg.NodeID, got, err, want)
		}
	}
	load := func(n *Node, answer string) {
		t.Helper()
		code := "#!lua name=lib\nredis.register_function{function_name='which', flags={'no-writes'}, callback=function() return '" + answer + "' end}"
		if err := dial(n).FunctionLoadReplace(ctx, code).Err(); err != nil {
			t.Fatal(err)
		}
	}
	cfg := s.config("n1")
	cfg.LeaseTTL, cfg.EnableDebugCommand = 2*time.Second, "local"
	one, stopOne := beginNode(t, cfg)
	waitRole(t, one, RolePrimary)
	load(one, "old") // a new shard is at the newest level at once

	other := cfg
	other.NodeID = "n2"
	two, stopTwo := beginNode(t, other)
	waitRole(t, two, RoleReplica)
	testenv.Eventually(t, beforeExpiry, "the hand-over", func(ctx context.Context) error {
		if two.Role() == RolePrimary {
			return nil
		}
		return errors.Join(one.shard.RequestHandover(ctx, etcdfence.Handover{To: "n2"}), errors.New("it has not begun"))
	})
	has(two, "old")
	load(two, "new")
	if err := dial(two).FlushAll(ctx).Err(); err != nil {
		t.Fatal(err)
	}
	if info := dial(two).Info(ctx, "memory").Val(); !strings.Contains(info, "number_of_functions:1\r\nnumber_of_libraries:1\r\n") {
		t.Errorf("INFO memory:\n%s", info)
	}
	for _, command := range [][]any{{"DEBUG", "RELOAD"}, {"DEBUG", "LOADAOF"}} {
		if err := dial(two).Do(ctx, command...).Err(); err != nil {
			t.Errorf("%v: %v", command, err)
		}
		has(two, "new")
	}

	stopOne()
	stopTwo()
	one, stopOne = beginNode(t, cfg)
	waitRole(t, one, RolePrimary)
	has(one, "new")
	repo := snapshot.Open(cfg.Store, cfg.Cluster, snapshot.Options{Version: "test"})
	m, err := repo.Create(ctx, snapshot.CreateOptions{Name: "s", Shards: []snapshot.Source{{Shard: 0, Slots: "0-16383", Head: one.shard}}})
	if err != nil {
		t.Fatal(err)
	}
	load(one, "newest")
	stopOne()
	one, _ = beginNode(t, cfg)
	waitRole(t, one, RolePrimary)
	has(one, "newest")
	if m.Engine != level.NewestEngine {
		t.Errorf("a snapshot with libraries says engine %d, older versions would read it", m.Engine)
	}
}
