package command_test

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/data/aof"
	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// TestAppendOnlyFilesEqualRedis has a real redis-server log generated sequences of requests, in a
// base and increments, and reads the directory: the data must have the same DEBUG DIGEST.
func TestAppendOnlyFilesEqualRedis(t *testing.T) {
	for i, preamble := range []string{"yes", "no"} {
		redis := testenv.StartRedis(t, "--appendonly", "yes", "--appendfsync", "no", "--aof-use-rdb-preamble", preamble, "--aof-timestamp-enabled", "yes")
		c := commandtest.Dial(t, redis.Addr)
		first, count := testenv.Seed(t, 0), testenv.Rounds(t, 3)
		for seed := first + uint64(i); seed < first+uint64(2*count); seed += 2 {
			c.Do("FLUSHALL")
			g := &generator{Rand: rand.New(rand.NewPCG(seed, 2)), now: time.Now().UnixMilli(), requests: requestsOf(seed)}
			for n := range 1500 {
				if n%100 == 50 {
					c.Do("SELECT", fmt.Sprint(g.IntN(databases)))
				}
				if r := g.request(); n%100 < 10 && r[0] != "" {
					c.Do("MULTI")
					c.Do(r...)
					c.Do("EXEC")
				} else {
					c.Do(r...)
				}
				if n == 700 {
					rewrite(t, c)
				}
			}
			for i := range databases {
				c.Do("SELECT", fmt.Sprint(i))
				c.Do("DEL", distances) // which may differ in their last digit
			}
			// As redis-server itself reads them, which is not always what it had before.
			if reply := c.Do("DEBUG", "LOADAOF"); reply[0] != '+' {
				t.Fatalf("seed %d: DEBUG LOADAOF: %s", seed, reply)
			}
			want := string(c.Do("DEBUG", "DIGEST"))
			ks := loadFolder(t, redis.Dir())
			if got := fmt.Sprintf("+%x\r\n", ks.RedisDigest()); got != want {
				t.Fatalf("seed %d, base as RDB file: %s: digest %q, redis-server says %q\n%s", seed, preamble, got, want, differing(c, ks))
			}
		}
	}
}

// rewrite makes a new base and waits for it.
func rewrite(t *testing.T, c *commandtest.Client) {
	t.Helper()
	c.Do("BGREWRITEAOF")
	deadline := time.Now().Add(testenv.Patience)
	for {
		info := string(c.Do("INFO", "persistence"))
		if strings.Contains(info, "aof_rewrite_in_progress:0") && strings.Contains(info, "aof_rewrite_scheduled:0") {
			return
		}
		if time.Now().After(deadline) {
			t.Fatal("BGREWRITEAOF does not end")
		}
	}
}

// differing names the keys that redis-server has with other data.
func differing(c *commandtest.Client, ks *keyspace.Keyspace) string {
	var b strings.Builder
	for i := range databases {
		c.Do("SELECT", fmt.Sprint(i))
		keys, err := commandtest.Parse(c.Do("KEYS", "*"))
		if err != nil {
			return err.Error()
		}
		fmt.Fprintf(&b, "database %d: %d keys, redis-server has %d\n", i, ks.DB(i).Len(), len(keys.Elems))
		for _, key := range keys.Elems {
			want := fmt.Sprintf("%s %s", c.Do("DEBUG", "DIGEST-VALUE", key.Text), c.Do("PEXPIRETIME", key.Text))
			ref, _ := ks.DB(i).Lookup([]byte(key.Text))
			got := fmt.Sprintf("*1\r\n+%x\r\n :%d\r\n", ks.DB(i).KeyRedisDigest([]byte(key.Text)), ref.ExpireAt())
			if got != want {
				fmt.Fprintf(&b, "%q: %q, redis-server says %q: %.300q\n", key.Text, got, want, c.Do("DUMP", key.Text))
			}
		}
	}
	return b.String()
}

// loadFolder loads what a redis-server's folder holds.
func loadFolder(t *testing.T, dir string) *keyspace.Keyspace {
	t.Helper()
	sources, err := aof.Find([]string{dir})
	if err != nil {
		t.Fatal(err)
	}
	ks := keyspace.New(keyspace.Config{})
	for _, path := range sources[0].Files {
		b, err := os.Open(path)
		if err != nil {
			t.Fatal(err)
		}
		defer b.Close()
		fi, err := b.Stat()
		if err != nil {
			t.Fatal(err)
		}
		if _, err := aof.Load(b, ks, aof.LoadOptions{Size: fi.Size(), Table: newTable()}); err != nil {
			t.Fatalf("%s: %v", filepath.Base(path), err)
		}
	}
	return ks
}
