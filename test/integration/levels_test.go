package integration

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/testenv"
	"github.com/redoubtdb/redoubt/wal/level"
)

// quickly are the flags of nodes that seal what they write within a second.
var quickly = []string{"--segment-size", "64KiB", "--segment-age", "1s"}

// lead makes a node the primary by a planned failover.
func (c *testCluster) lead(to *cluster.Node) {
	c.t.Helper()
	if c.Primary() != to {
		c.Run("failover", "--shard", "0", "--to", to.ID)
	}
	if got := c.Primary(); got != to {
		c.t.Fatalf("%s is the primary after a failover to %s", got.ID, to.ID)
	}
}

// asPrimary makes a node the primary, and runs a check on it.
func (c *testCluster) asPrimary(m *cluster.Node, what string, check func(context.Context, *redis.Client) error) {
	c.t.Helper()
	c.lead(m)
	if err := check(c.t.Context(), dialPatiently(c.t, c.Setup, m.Addr)); err != nil {
		c.t.Fatalf("expected %s: %v", what, err)
	}
}

// needsLevel returns nil if a command was refused because it needs that level.
func needsLevel(reply error, n int) error {
	if reply == nil || !strings.Contains(reply.Error(), fmt.Sprint("needs all nodes of the shard to read level ", n)) {
		return fmt.Errorf("the reply is %v", reply)
	}
	return nil
}

// turn moves the primary role from the other of two nodes to this one: the other is killed and restarted, or
// hands over.
func (c *testCluster) turn(ws *writers, to *cluster.Node, kill bool) {
	c.t.Helper()
	was := c.Nodes[1-slices.Index(c.Nodes, to)]
	c.lead(was)
	ws.waitAcks(50)
	if kill {
		c.Crash(was)
		c.PrimaryOtherThan(was)
	} else {
		c.lead(to)
	}
	ws.waitAcks(50)
	if kill {
		was.Restart()
		c.AwaitServing(was)
	}
}

// awaitHeldLevel waits until only the finalization keeps nodes of the next level from writing it.
func (c *testCluster) awaitHeldLevel() {
	c.t.Helper()
	db := dialPatiently(c.t, c.Setup, c.Primary().Addr)
	testenv.Eventually(c.t, testenv.Patience, "the level to wait for finalization", func(ctx context.Context) error {
		in, err := infoOf(ctx, db)
		held := in["level_held_by"]
		if err != nil || !strings.Contains(held, "finalize`, or until") || strings.Contains(held, ";") {
			return fmt.Errorf("level %s, held by %q (%v)", in["level"], held, err)
		}
		if out, _ := c.Try("status"); !strings.Contains(out, held) {
			return fmt.Errorf("no %q in the status:\n%s", held, out)
		}
		return nil
	})
	err := db.Do(c.t.Context(), "NEXTLEVEL.ONLY", "k", "v").Err()
	if needsLevel(err, level.Newest+1) != nil || !strings.Contains(err.Error(), "redoubt upgrade finalize") {
		c.t.Fatalf("a command of the held level: %v", err)
	}
}

// The primary finalizes when the wait is over, which --after shortens from seven days.
func TestUpgradeIsFinalizedWhenDue(t *testing.T) {
	t.Parallel()
	next := testenv.RedoubtWithTags(t, "nextlevel")
	c := startCluster(t, 1, cluster.NodeOptions{})
	n := c.Primary()
	n.Terminate(cluster.Patience)
	n.StartAs(next, shortMemory)
	c.AwaitServing(n)
	c.awaitHeldLevel()
	c.Run("upgrade", "finalize", "--after", "1s")
	db := dialPatiently(t, c.Setup, n.Addr)
	testenv.Eventually(t, testenv.Patience, "the level to rise", func(ctx context.Context) error {
		return db.Do(ctx, "NEXTLEVEL.ONLY", "k", "v").Err()
	})
}

func TestNewClusterStartsAtTheNewestLevel(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 1, cluster.NodeOptions{Program: testenv.RedoubtWithTags(t, "nextlevel")})
	c.talk(c.Primary().Addr).Expect([2]string{"NEXTLEVEL.ONLY k v", "+OK"})
}

// TestLevelRises: while a cluster is upgraded, the newer node writes only what the older
// one reads, whichever node leads. It writes what is new once all nodes read it and the upgrade is
// finalized, and then an older program is refused by name.
func TestLevelRises(t *testing.T) {
	t.Parallel()
	today, next := testenv.Redoubt(t), testenv.RedoubtWithTags(t, "nextlevel")
	c := startCluster(t, 2, cluster.NodeOptions{Flags: quickly}, cluster.Bare)
	const now, then = level.Newest, level.Newest + 1
	upgrade := func(m *cluster.Node) {
		m.Terminate(testenv.Patience)
		m.StartAs(next, "REDOUBT_LEVEL_MEMORY=5s")
		c.AwaitServing(m)
	}
	old, new := c.Nodes[0], c.Nodes[1]
	ws := c.startWriters(3)
	upgrade(new)
	for _, kill := range []bool{false, true} {
		c.turn(ws, new, kill)
		c.asPrimary(new, "a command with an older effect to run", func(ctx context.Context, db *redis.Client) error {
			return db.Do(ctx, "NEXTLEVEL.SET", fmt.Sprint("killed: ", kill), "v").Err()
		})
		c.asPrimary(new, "a command with only a new effect to be refused", func(ctx context.Context, db *redis.Client) error {
			return needsLevel(db.Do(ctx, "NEXTLEVEL.ONLY", "k", "v").Err(), then)
		})
		db := dialPatiently(t, c.Setup, new.Addr)
		testenv.Eventually(t, testenv.Patience, "INFO to say who keeps the level down", func(ctx context.Context) error {
			in, err := infoOf(ctx, db)
			if err == nil && (in["level"] != fmt.Sprint(now) || in["level_newest"] != fmt.Sprint(then) || !strings.Contains(in["level_held_by"], old.ID+" read")) {
				err = fmt.Errorf("level %s of %s, held by %q", in["level"], in["level_newest"], in["level_held_by"])
			}
			return err
		})
		c.turn(ws, old, kill)
	}
	// What a newer program stores at the older one's level is for that, too.
	if out, code := c.TryAs(next, "snapshot", "create", "--name", "by-next"); code != 0 {
		t.Fatalf("snapshot create: exit %d\n%s", code, out)
	}
	c.Crash(old)
	old.Restart()
	c.AwaitServing(old)

	c.wantFailure(1, []string{"upgrade", "finalize"}, "the upgrade is not complete: node "+old.ID)
	upgrade(old)
	c.awaitHeldLevel()
	c.Run("upgrade", "finalize")
	testenv.Eventually(t, testenv.Patience, "the level to rise", func(ctx context.Context) error {
		db := c.Dial(c.Primary().Addr)
		defer db.Close()
		return db.Do(ctx, "NEXTLEVEL.ONLY", "new", "v").Err()
	})
	for _, kill := range []bool{false, true} {
		for _, m := range []*cluster.Node{old, new} {
			if c.Primary() != m {
				c.turn(ws, m, kill)
			}
		}
	}
	ws.end()
	db := c.Dial(c.Primary().Addr)
	defer db.Close()
	ws.verify(db)
	if n := db.Exists(t.Context(), "killed: false", "killed: true", "new").Val(); n != 3 {
		t.Errorf("%d of 3 keys are there that the new commands set", n)
	}
	c.sameEverywhere()
	// The second one is made from the first.
	for _, name := range []string{"risen", "again"} {
		if out, code := c.TryAs(next, "snapshot", "create", "--name", name); code != 0 {
			t.Fatalf("snapshot create: exit %d\n%s", code, out)
		}
		c.wantFailure(1, []string{"snapshot", "show", name}, fmt.Sprint("was made by engine ", level.Engine(then)))
	}

	new.Terminate(testenv.Patience)
	new.StartAs(today)
	says := fmt.Sprintf("level %d, this version reads up to level %d", then, now)
	if code := new.Wait(testenv.Patience); code != 1 || !strings.Contains(new.Log(), says) {
		t.Errorf("the older program ended with %d, want 1 and %q:\n%s", code, says, new.Log())
	}
}
