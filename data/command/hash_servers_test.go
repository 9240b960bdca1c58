package command_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/data/rdb"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// What a server propagates, its file and its dumps all give the same data, which Redis takes back.
func TestFieldExpiryThroughServers(t *testing.T) {
	for _, build := range []testenv.RedisBuild{testenv.Redis74, testenv.Redis8, testenv.Valkey9} {
		t.Run(string(build), func(t *testing.T) {
			server := build.Start(t, "--appendonly", "yes", "--appendfsync", "no", "--enable-debug-command", "yes")
			c := commandtest.Dial(t, server.Addr)
			defer c.Close()
			keys := writeExpiringFields(t, c)
			followed := followFields(t, server)
			want := followed.ks.Digest()
			if n := followed.ks.DB(0).ExpiringHashes(); n < 10 || savedDigest(t, server, c) != want {
				t.Fatalf("the server's file differs from what it has propagated, which has %d hashes with expiries", n)
			}
			for _, key := range keys {
				if dump, _ := commandtest.Parse(c.Do("DUMP", key)); !dump.Null {
					if got := followed.say("RESTORE", key, "0", dump.Text, "REPLACE"); got != "+OK" || followed.ks.Digest() != want {
						t.Fatalf("the server's dump of %s differs: %s", key, got)
					}
				}
			}
			if build != testenv.Valkey9 { // which reads no types of Redis 7.4
				giveFieldsBack(t, server, c, followed.ks)
			}
		})
	}
}

func writeExpiringFields(t *testing.T, c *commandtest.Client) (keys []string) {
	g := &generator{Rand: rand.New(rand.NewPCG(testenv.Seed(t, 0), 3)), now: time.Now().UnixMilli(), requests: fieldRequests(), sensible: true}
	var all [][]string
	for i := range 60 {
		key := fmt.Sprint("kept", i)
		all = append(all, []string{"HSET", "h1", "f", "1", "g", "2", "1", "3"})
		for range 40 {
			all = append(all, g.request())
		}
		all, keys = append(all, []string{"RENAME", "h1", key}), append(keys, key)
	}
	for _, r := range []string{"HSET small a 1 b 2 c 3", "HEXPIRE small 9000 FIELDS 2 a b", "HINCRBY small a 1", "HEXPIRE small 8000 XX LT FIELDS 1 a",
		"HSETEX small XX FNX EX 9000 EX 8000 FIELDS 1 d 1", "HPEXPIREAT small 9223372036854775807 FIELDS 1 b"} {
		all = append(all, strings.Fields(r))
	}
	for _, r := range all {
		c.Send(raw(r...)...)
	}
	c.Flush()
	for range all {
		c.Receive()
	}
	return append(keys, "small")
}

// followFields runs a server's append-only file as an import does, when all its times have long passed.
func followFields(t *testing.T, server *testenv.Redis) *subject {
	file, err := os.ReadFile(filepath.Join(server.Dir(), "appendonlydir", "appendonly.aof.1.incr.aof"))
	if err != nil {
		t.Fatal(err)
	}
	s, in := timedSubject(t), bytes.NewBuffer(file)
	s.ctx.Now, s.ctx.Foreign = keyspace.MaxFieldExpire, true
	length := func(format string) (n int) {
		if _, err := fmt.Fscanf(in, format, &n); err != nil {
			t.Fatal(err)
		}
		return n
	}
	for in.Len() > 0 {
		args := make([][]byte, length("*%d\n"))
		for i := range args {
			n := length("$%d\n")
			args[i] = in.Next(n + 2)[:n]
		}
		if name := string(args[0]); name == "SELECT" || name == "MULTI" || name == "EXEC" {
			continue
		}
		if reply, _ := s.do(args); reply[0] == '-' {
			t.Fatalf("%.80q: %s", args, reply)
		}
	}
	if err := s.checkReplica(); err != nil {
		t.Fatal(err)
	}
	return s
}

func savedDigest(t *testing.T, server *testenv.Redis, c *commandtest.Client) keyspace.Digest {
	t.Helper()
	if reply := c.Do("SAVE"); reply[0] != '+' {
		t.Fatalf("%s", reply)
	}
	ks := keyspace.New(keyspace.Config{})
	file, err := os.ReadFile(filepath.Join(server.Dir(), "dump.rdb"))
	if err == nil {
		_, err = rdb.Load(bytes.NewReader(file), ks, rdb.LoadOptions{Size: int64(len(file))})
	}
	if err != nil {
		t.Fatal(err)
	}
	return ks.Digest()
}

func giveFieldsBack(t *testing.T, server *testenv.Redis, c *commandtest.Client, ks *keyspace.Keyspace) {
	var file bytes.Buffer
	_, err := rdb.Save(&file, ks, rdb.SaveOptions{})
	if err == nil {
		err = os.WriteFile(filepath.Join(server.Dir(), "dump.rdb"), file.Bytes(), 0o600)
	}
	if reply := c.Do("DEBUG", "RELOAD", "NOSAVE"); err != nil || reply[0] != '+' || savedDigest(t, server, c) != ks.Digest() {
		t.Fatalf("the server has other data from our file: %s, %v", reply, err)
	}
	ks.DB(0).Each(func(key []byte, ref keyspace.Ref) bool {
		dump, err := rdb.AppendDump(nil, ref, 0)
		if reply := c.Do("RESTORE", string(key), "0", string(dump), "REPLACE"); err != nil || reply[0] != '+' {
			t.Fatalf("%s: %s, %v", key, reply, err)
		}
		return true
	})
	if savedDigest(t, server, c) != ks.Digest() {
		t.Error("the server has other data from our dumps")
	}
}
