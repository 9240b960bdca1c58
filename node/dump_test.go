package node

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/data/rdb"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// withReplica starts a primary and a replica that has caught up.
func withReplica(t *testing.T) (primary, replica *Node) {
	t.Helper()
	var cfg Config
	primary = startNode(t, func(c *Config) { cfg = *c })
	cfg.NodeID = "n2"
	replica = runNode(t, cfg)
	waitRole(t, replica, RoleReplica)
	testenv.Eventually(t, testenv.Patience, "the primary to know its replica", func(context.Context) error {
		if primary.readyReplica() == nil {
			return errors.New("it knows none")
		}
		return nil
	})
	return primary, replica
}

// reader is a connection for SNAPSHOT.
func reader(t *testing.T, n *Node) *redis.Conn {
	t.Helper()
	db := redis.NewClient(&redis.Options{Addr: n.Addr(), Protocol: 2, DisableIdentity: true, MaxRetries: -1, ReadTimeout: time.Minute})
	c := db.Conn()
	t.Cleanup(func() { c.Close(); db.Close() })
	return c
}

// readAll reads to the end, does between after each piece, and checks that it is what END
// says.
func readAll(t *testing.T, c *redis.Conn, between func()) (*keyspace.Keyspace, snapshot.Shard) {
	t.Helper()
	var file bytes.Buffer
	for {
		piece, err := c.Do(t.Context(), "SNAPSHOT", "READ").Text()
		if errors.Is(err, redis.Nil) {
			break
		}
		if err != nil {
			t.Fatal(err)
		}
		file.WriteString(piece)
		between()
	}
	text, err := c.Do(t.Context(), "SNAPSHOT", "END").Text()
	if err != nil {
		t.Fatal(err)
	}
	var found snapshot.Shard
	if err := json.Unmarshal([]byte(text), &found); err != nil {
		t.Fatal(err)
	}
	ks := keyspace.New(keyspace.Config{})
	if _, err := rdb.Load(&file, ks, rdb.LoadOptions{Size: int64(file.Len())}); err != nil {
		t.Fatal(err)
	}
	if got := ks.Digest().String(); got != found.Digest || ks.Len() != found.Keys {
		t.Errorf("it loads as %d keys of digest %s, the node says %d of %s", ks.Len(), got, found.Keys, found.Digest)
	}
	return ks, found
}

func beginDump(t *testing.T, c *redis.Conn, want string) {
	t.Helper()
	if got, err := c.Do(t.Context(), "SNAPSHOT", "BEGIN").Text(); err != nil || got != want {
		t.Fatalf("SNAPSHOT BEGIN: %q, %v", got, err)
	}
}

// fillAll writes values of all types, some of them larger than a piece.
func fillAll(t *testing.T, c *commandtest.Talker) {
	t.Helper()
	for _, line := range []string{
		"DEBUG POPULATE 30000 key 64", "SETRANGE large 3000000 x", "SELECT 3", "SADD set a b c", "ZADD zset 1 a 2 b", "XADD stream 1-1 f v",
		"RPUSH list a b c", "HSET hash f v", "PEXPIREAT hash 4102444800123", "SELECT 0",
	} {
		if got := c.Ask(line); strings.HasPrefix(got, "-") {
			t.Fatalf("%s: %s", line, got)
		} else if got == "$3" {
			c.Line()
		}
	}
}

func TestReplicaStandsStillWhileItIsRead(t *testing.T) {
	primary, replica := withReplica(t)
	w := talk(t, primary)
	fillAll(t, w)
	w.Ask("SET k old")
	at := primary.leading.Load().appender.Tail()
	testenv.Eventually(t, testenv.Patience, "the replica to apply all", func(context.Context) error {
		if got := replica.engine.Position(); got != at {
			return fmt.Errorf("it is at %v", got)
		}
		return nil
	})
	if _, err := reader(t, primary).Do(t.Context(), "SNAPSHOT", "BEGIN").Text(); err == nil || !strings.Contains(err.Error(), "use the replica n2 at "+replica.Addr()) {
		t.Errorf("the primary answers %v", err)
	}
	c, r := reader(t, replica), talk(t, replica)
	r.Ask("READONLY")
	beginDump(t, c, "replica")
	ks, found := readAll(t, c, func() {
		w.Ask("SET k new")
		if got := r.Ask("GET k") + r.Line(); got != "$3old" {
			t.Fatalf("the replica has %q while it is read", got)
		}
	})
	if got := found.Position; got != snapshot.Position(at) {
		t.Errorf("the data is said to be at %v, it is at %v", got, at)
	}
	if v, _ := ks.DB(0).Lookup([]byte("k")); string(v.Str()) != "old" {
		t.Errorf("k is %q in what was read", v.Str())
	}
	testenv.Eventually(t, testenv.Patience, "the replica to go on", func(context.Context) error {
		if got := r.Ask("GET k") + r.Line(); got != "$3new" {
			return fmt.Errorf("it has %q", got)
		}
		return nil
	})
}

func TestLonePrimaryHoldsWritesBackWhileItIsRead(t *testing.T) {
	n := startNode(t, nil)
	fillAll(t, talk(t, n))
	c, w, r, admin := reader(t, n), talk(t, n), talk(t, n), talk(t, n)
	w.Ask("SET k old")
	beginDump(t, c, "primary")
	w.Send("SET k new")
	admin.Ask("CLIENT UNPAUSE") // has nothing to do with it
	if got := admin.Ask("DEBUG POPULATE 10 other"); got != "-"+string("ERR writes are paused while a snapshot is read from memory; try again later") {
		t.Errorf("DEBUG POPULATE: %s", got)
	}
	ks, found := readAll(t, c, func() {
		if got := r.Ask("GET k") + r.Line(); got != "$3old" {
			t.Fatalf("k is %q while the data is read", got)
		}
	})
	if v, _ := ks.DB(0).Lookup([]byte("k")); string(v.Str()) != "old" {
		t.Errorf("k is %q in what was read", v.Str())
	}
	if got := w.Line(); got != "+OK" {
		t.Errorf("the write that waited: %q", got)
	}
	if got := n.leading.Load().appender.Tail().Seq; got != found.Position.Seq+1 {
		t.Errorf("the write is entry %d, the data was read at %d", got, found.Position.Seq)
	}
}

// Whoever leaves, or does not ask any more, holds nobody up.
func TestDataMovesOnWithoutItsReader(t *testing.T) {
	n := startNode(t, nil)
	for name, leave := range map[string]func(*redis.Conn){
		"gone": func(c *redis.Conn) { c.Do(t.Context(), "QUIT") },
		"silent": func(*redis.Conn) {
			n.engine.Lock()
			defer n.engine.Unlock()
			n.admin.Dump().KeepFor(0)
		},
		"done early": func(c *redis.Conn) {
			if err := c.Do(t.Context(), "SNAPSHOT", "END").Err(); err == nil || !strings.Contains(err.Error(), "not read to its end") {
				t.Errorf("SNAPSHOT END: %v", err)
			}
		},
		"another dataset": func(*redis.Conn) {
			if got := talk(t, n).Ask("DEBUG RELOAD"); got != "+OK" {
				t.Errorf("DEBUG RELOAD: %s", got)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			c, w := reader(t, n), talk(t, n)
			w.Ask("DEBUG POPULATE 30000 key 64")
			beginDump(t, c, "primary")
			if err := c.Do(t.Context(), "SNAPSHOT", "READ").Err(); err != nil {
				t.Fatal(err)
			}
			w.Send("SET k v")
			leave(c)
			if got := w.Line(); got != "+OK" {
				t.Errorf("the write that waited: %q", got)
			}
		})
	}
}

// The cleanup of both nodes waits for Run to end, with an entry that the replica cannot
// apply.
func TestNodeStopsWhileItIsRead(t *testing.T) {
	primary, replica := withReplica(t)
	beginDump(t, reader(t, replica), "replica")
	talk(t, primary).Ask("SET k v")
}

func TestWhoMayReadTheData(t *testing.T) {
	n := startNode(t, nil)
	admin := talk(t, n)
	admin.Ask("ACL SETUSER keys on >p +@all ~some:*")
	admin.Ask("ACL SETUSER harmless on >p +@all -@admin ~*")
	admin.Ask("ACL SETUSER saver on >p +snapshot ~*")
	for user, want := range map[string]string{"keys": "-NOPERM", "harmless": "-NOPERM", "saver": "$7"} {
		c := talk(t, n)
		c.Ask("AUTH " + user + " p")
		if got := c.Ask("SNAPSHOT BEGIN"); !strings.HasPrefix(got, want) {
			t.Errorf("%s: %s", user, got)
		}
		if user == "saver" {
			if got := admin.Ask("SNAPSHOT BEGIN"); !strings.HasPrefix(got, "-BUSY") {
				t.Errorf("a second one: %s", got)
			}
		}
		c.Conn.Close()
	}
	if got := admin.Ask("SNAPSHOT READ"); !strings.HasPrefix(got, "-ERR no snapshot is in progress on this connection") {
		t.Errorf("without BEGIN: %s", got)
	}
	admin.Ask("MULTI")
	if got := admin.Ask("SNAPSHOT BEGIN"); got != "-"+string("ERR Command not allowed inside a transaction") {
		t.Errorf("in a transaction: %s", got)
	}
}
