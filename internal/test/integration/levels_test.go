package integration

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/internal/storage/level"
	"github.com/redoubtdb/redoubt/internal/test/testenv"
)

// quickly are the flags of nodes that fail over soon and seal what they write.
var quickly = []string{"--lease-ttl", "2s", "--segment-size", "64KiB", "--segment-age", "1s"}

// lead makes a node the primary by planned failovers. On a loaded machine any primary may lose its lease at any
// time, so no test relies on the last one still leading. Only a lost term excuses a failed failover.
func (c *cluster) lead(to *member) {
	c.t.Helper()
	for range 10 {
		before := c.leaderEpoch()
		if c.waitPrimary("") == to {
			return
		}
		if out, code := c.redoubt("failover", "--shard", "0", "--to", to.id); code != 0 && before != 0 && c.leaderEpoch() == before {
			c.t.Fatalf("failover to %s: exit %d\n%s", to.id, code, out)
		}
	}
	c.t.Fatalf("%s is not the primary after 10 failovers", to.id)
}

// leaderEpoch is the epoch of the current term, or 0 if there is no primary.
func (c *cluster) leaderEpoch() int64 {
	c.t.Helper()
	st, err := c.shard.State(c.t.Context())
	must(c.t, err)
	if st.Leader == nil {
		return 0
	}
	return st.Leader.Epoch
}

// asPrimary repeats a check until it passes, each time after making the node the primary.
func (c *cluster) asPrimary(m *member, what string, check func(context.Context, *redis.Client) error) {
	c.t.Helper()
	testenv.Eventually(c.t, time.Minute, what, func(ctx context.Context) error {
		c.lead(m)
		db := dial(m.addr)
		defer db.Close()
		return check(ctx, db)
	})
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
func (c *cluster) turn(ws *writers, to *member, kill bool) {
	c.t.Helper()
	was := c.nodes[1-slices.Index(c.nodes, to)]
	c.lead(was)
	ws.waitAcks(50)
	if kill {
		was.proc.Kill()
		c.waitPrimary(was.id)
	} else {
		c.lead(to)
	}
	ws.waitAcks(50)
	if kill {
		was.proc.Restart()
		c.waitServing(was)
	}
}

const library = "#!lua name=lib\nredis.register_function('f', function() return 'called' end)"

// TestReleasedBesideToday: a node of the released program and one of today's are each
// other's replica, through hand-overs and kills in both directions, and take the other's
// place and back.
func TestReleasedBesideToday(t *testing.T) {
	t.Parallel()
	released := testenv.Released(t)
	c := startCluster(t, clusterOptions{nodes: 1, program: released, args: quickly})
	old, new := c.nodes[0], c.addNode(1, clusterOptions{args: quickly})
	ws := startWriters(t, 3, c.addrs)
	for _, kill := range []bool{false, true} {
		c.turn(ws, new, kill)
		c.turn(ws, old, kill)
	}
	if out, code := c.redoubt("snapshot", "create", "--name", "by-today"); code != 0 {
		t.Fatalf("snapshot create: exit %d\n%s", code, out)
	}
	c.turn(ws, new, false)
	// What the released one cannot read is refused, by name.
	c.asPrimary(new, "FUNCTION LOAD to be refused", func(ctx context.Context, db *redis.Client) error {
		return needsLevel(db.FunctionLoad(ctx, library).Err(), level.Functions)
	})
	// Each other's program, from what the other has stored.
	for _, m := range []*member{old, new} {
		m.proc.Terminate(20 * time.Second)
		c.become(m, map[*member]string{old: testenv.Redoubt(t), new: released}[m])
		c.waitServing(m)
		ws.waitAcks(50)
	}
	ws.end()
	db := dial(c.waitPrimary("").addr)
	defer db.Close()
	ws.verify(db)
	c.sameEverywhere()
	if out, code := c.redoubt("wal", "verify"); code != 0 {
		t.Errorf("wal verify: exit %d\n%s", code, out)
	}
	t.Logf("%d operations acknowledged", ws.acked.Load())
}

// TestLevelRises: while a cluster is upgraded, the newer node writes only what the older
// one reads, whoever leads. It writes what is new once all nodes read it, and then an
// older program is refused by name.
func TestLevelRises(t *testing.T) {
	t.Parallel()
	today, next := testenv.Redoubt(t), testenv.RedoubtWithTags(t, "nextlevel")
	c := startCluster(t, clusterOptions{nodes: 2, args: quickly})
	const now, then = level.Newest, level.Newest + 1
	upgrade := func(m *member) {
		m.proc.Terminate(20 * time.Second)
		c.become(m, next, "REDOUBT_LEVEL_MEMORY=5s")
		c.waitServing(m)
	}
	old, new := c.nodes[0], c.nodes[1]
	ws := startWriters(t, 3, c.addrs)
	upgrade(new)
	for _, kill := range []bool{false, true} {
		c.turn(ws, new, kill)
		c.asPrimary(new, "a command with an older effect to run", func(ctx context.Context, db *redis.Client) error {
			return db.Do(ctx, "NEXTLEVEL.SET", fmt.Sprint("killed: ", kill), "v").Err()
		})
		c.asPrimary(new, "a command with only a new effect to be refused", func(ctx context.Context, db *redis.Client) error {
			return needsLevel(db.Do(ctx, "NEXTLEVEL.ONLY", "k", "v").Err(), then)
		})
		c.asPrimary(new, "INFO to say who keeps the level down", func(ctx context.Context, db *redis.Client) error {
			in, err := infoOf(ctx, db)
			if err == nil && (in["level"] != fmt.Sprint(now) || in["level_newest"] != fmt.Sprint(then) || !strings.Contains(in["level_held_by"], old.id+" read")) {
				err = fmt.Errorf("level %s of %s, held by %q", in["level"], in["level_newest"], in["level_held_by"])
			}
			return err
		})
		c.turn(ws, old, kill)
	}
	// What a newer program stores at the older one's level is for that, too.
	if out, code := c.redoubtOf(next, "snapshot", "create", "--name", "by-next"); code != 0 {
		t.Fatalf("snapshot create: exit %d\n%s", code, out)
	}
	old.proc.Kill()
	old.proc.Restart()
	c.waitServing(old)

	upgrade(old)
	testenv.Eventually(t, time.Minute, "the level to rise", func(ctx context.Context) error {
		db := dial(c.waitPrimary("").addr)
		defer db.Close()
		return db.Do(ctx, "NEXTLEVEL.ONLY", "new", "v").Err()
	})
	for _, kill := range []bool{false, true} {
		for _, m := range []*member{old, new} {
			if c.waitPrimary("") != m {
				c.turn(ws, m, kill)
			}
		}
	}
	ws.end()
	db := dial(c.waitPrimary("").addr)
	defer db.Close()
	ws.verify(db)
	if n := db.Exists(t.Context(), "killed: false", "killed: true", "new").Val(); n != 3 {
		t.Errorf("%d of 3 keys are there that the new commands set", n)
	}
	c.sameEverywhere()
	// The second one is made from the first.
	for _, name := range []string{"risen", "again"} {
		if out, code := c.redoubtOf(next, "snapshot", "create", "--name", name); code != 0 {
			t.Fatalf("snapshot create: exit %d\n%s", code, out)
		}
		c.wantFailure(1, []string{"snapshot", "show", name}, fmt.Sprint("was made by engine ", level.Engine(then)))
	}

	new.proc.Terminate(20 * time.Second)
	for program, says := range map[string]string{today: fmt.Sprintf("level %d, this version reads up to level %d", then, now), testenv.Released(t): "newer format than this version of redoubt reads"} {
		c.become(new, program)
		if code := new.proc.Wait(time.Minute); code != 1 || !strings.Contains(new.proc.Log(), says) {
			t.Errorf("%s ended with %d, want 1 and %q:\n%s", program, code, says, new.proc.Log())
		}
	}
}
