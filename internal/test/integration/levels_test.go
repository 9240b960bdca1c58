package integration

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/internal/level"
	"github.com/redoubtdb/redoubt/internal/test/testenv"
)

// quickly are the flags of nodes that fail over soon and seal what they write.
var quickly = []string{"--lease-ttl", "1s", "--segment-size", "64KiB", "--segment-age", "1s"}

// turn makes another node the primary: the present one is killed and comes back, or
// hands over.
func (c *cluster) turn(ws *writers, to *member, kill bool) {
	c.t.Helper()
	ws.waitAcks(50)
	was := c.waitPrimary("")
	if kill {
		was.proc.Kill()
	} else if out, code := c.redoubt("failover", "--shard", "0", "--to", to.id); code != 0 {
		c.t.Fatalf("failover to %s: exit %d\n%s", to.id, code, out)
	}
	if now := c.waitPrimary(was.id); now != to {
		c.t.Fatalf("%s leads after %s, want %s", now.id, was.id, to.id)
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
	db := dial(new.addr)
	defer db.Close()
	if err := db.FunctionLoad(t.Context(), library).Err(); err == nil || !strings.Contains(err.Error(), "needs all nodes of the shard to read level 2") {
		t.Errorf("FUNCTION LOAD beside the released version: %v", err)
	}
	// Each other's program, from what the other has stored.
	for _, m := range []*member{old, new} {
		m.proc.Terminate(20 * time.Second)
		c.become(m, map[*member]string{old: testenv.Redoubt(t), new: released}[m])
		c.waitServing(m)
		ws.waitAcks(50)
	}
	ws.end()
	db = dial(c.waitPrimary("").addr)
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
	c := startCluster(t, clusterOptions{nodes: 2, args: quickly})
	today, next := testenv.Redoubt(t), testenv.RedoubtWithTags(t, "nextlevel")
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
		db := dial(new.addr)
		defer db.Close()
		must(t, db.Do(t.Context(), "NEXTLEVEL.SET", fmt.Sprint("killed: ", kill), "v").Err())
		err := db.Do(t.Context(), "NEXTLEVEL.ONLY", "k", "v").Err()
		if err == nil || !strings.Contains(err.Error(), fmt.Sprint("needs all nodes of the shard to read level ", then)) {
			t.Errorf("a command whose effect %s cannot read: %v", old.id, err)
		}
		testenv.Eventually(t, 10*time.Second, "INFO to say who keeps the level down", func(ctx context.Context) error {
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
