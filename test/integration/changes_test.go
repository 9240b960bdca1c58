package integration

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/logtest"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// printedChange is a change as a consumer reads it.
type printedChange struct {
	Seq, Index int64
	Effects    []struct {
		DB      int
		Command []printedBytes
	}
}

type printedBytes string

func (p *printedBytes) UnmarshalJSON(b []byte) error {
	if b[0] == '"' {
		return json.Unmarshal(b, (*string)(p))
	}
	var binary struct{ Base64 []byte }
	err := json.Unmarshal(b, &binary)
	*p = printedBytes(binary.Base64)
	return err
}

// startChanging is an encrypted cluster that seals often. Its etcd has one member: no fault of that is tried.
func startChanging(t *testing.T, nodes int, args ...string) *testCluster {
	c := newCluster(t, stores.StartEtcd(t, 1, stores.EtcdOptions{}), stores.StartVersityGW(t))
	c.AddNodes(nodes, cluster.NodeOptions{Flags: append(args, "--segment-age", "200ms")})
	return c
}

// printedChanges are those up to the log's end.
func (c *testCluster) printedChanges(args ...string) (all []printedChange) {
	c.t.Helper()
	out, code := c.Try(append([]string{"changes", "--once", "--json", "--log-level", "error"}, args...)...)
	for line := range strings.Lines(out) {
		var one printedChange
		if err := json.Unmarshal([]byte(line), &one); err != nil || code != 0 {
			c.t.Fatalf("exit code %d, %v:\n%s", code, err, out[max(0, len(out)-2000):])
		}
		all = append(all, one)
	}
	return all
}

func dialPatiently(t *testing.T, setup cluster.Setup, addr string) *redis.Client {
	o := setup.ClientOptions(addr)
	o.DialTimeout, o.ReadTimeout, o.WriteTimeout, o.ClientName = time.Minute, time.Minute, time.Minute, "app"
	db := redis.NewClient(o)
	t.Cleanup(func() { db.Close() })
	return db
}

// anyWrites have # for a number below 3 and % for a value. Times are far away: a redis-server that is no replica
// expires keys by its own clock.
var anyWrites = strings.Split("SELECT #|SET s# %|SET s# % EX 900000|APPEND s# %|GETDEL s#|INCRBYFLOAT n# 0.1|SETBIT s# 1# 1|BITOP XOR s# s# s#|MSET % % s# %|"+
	"RENAME s# s#|COPY h# h# DB # REPLACE|MOVE l# #|SWAPDB # #|EXPIRE h# 900000|PERSIST h#|UNLINK z# t#|HSET h# % % f# %|HDEL h# f#|HINCRBYFLOAT h# n 1.5|"+
	"RPUSH l# % %|LPOP l#|LMOVE l# l# LEFT RIGHT|SORT t# ALPHA STORE l#|SADD t# % # #|SPOP t#|SUNIONSTORE t# t# t#|ZADD z# #.1 % -inf #|ZPOPMIN z#|ZUNIONSTORE z# 2 z# z#|"+
	"GEOADD g 1# 4# %|PFADD p# %|PFMERGE p# p#|PFCOUNT p#|XADD x# MAXLEN 5 * f %|XGROUP CREATE x# g 0 MKSTREAM|XREADGROUP GROUP g c# STREAMS x# >|XAUTOCLAIM x# g c# 0 0|"+
	"EVAL redis.call('incr','e');redis.call('spop','t#') 0", "|")

func writeAnything(t *testing.T, db *redis.Client, rng *rand.Rand, n int) {
	pipe := db.Pipeline()
	for range n {
		var args []any
		for word := range strings.FieldsSeq(anyWrites[rng.IntN(len(anyWrites))]) {
			value := []string{"", "é\u202e\x1b\x7f", "\x00", "\xff", "a \"b\"\n"}[rng.IntN(5)] + strconv.Itoa(rng.IntN(20))
			args = append(args, strings.NewReplacer("#", strconv.Itoa(rng.IntN(3)), "%", value).Replace(word))
		}
		pipe.Do(t.Context(), args...)
	}
	var refused redis.Error // some are, for a key that is not there
	if _, err := pipe.Exec(t.Context()); err != nil && !errors.As(err, &refused) {
		t.Fatal(err)
	}
}

func TestChangesReplayedIntoRedis(t *testing.T) {
	t.Parallel()
	c, ctx, rng := startChanging(t, 1, "--lease-ttl", "30s"), t.Context(), seeded(t, 0)
	db, other := dialPatiently(t, c.Setup, c.Nodes[0].Addr), dialPatiently(t, cluster.Setup{}, testenv.StartRedis(t).Addr)
	logtest.Must(t, db.FunctionLoad(ctx, "#!lua name=lib\nredis.register_function('f', function() return 1 end)").Err())
	writes := 300 * testenv.Rounds(t, 5)
	writeAnything(t, db, rng, writes)
	half, err := c.Shard.State(ctx)
	logtest.Must(t, err)
	writeAnything(t, db, rng, writes)
	want, err := db.Do(ctx, "DEBUG", "DIGEST").Text()
	logtest.Must(t, err)
	for _, args := range [][]string{{"--from", "-1h"}, {"--snapshot", "--values", "--from", fmt.Sprint(half.Tail + 1)}, {"--snapshot"}, {"--deltas", "--from", "1"}} {
		pipe, all := other.Pipeline(), c.printedChanges(args...)
		pipe.FlushAll(ctx)
		pipe.FunctionFlush(ctx)
		for _, change := range all {
			for _, f := range change.Effects {
				var command []any
				for _, a := range f.Command {
					command = append(command, string(a))
				}
				pipe.Do(ctx, "SELECT", f.DB)
				pipe.Do(ctx, command...)
			}
		}
		pipe.FCall(ctx, "f", nil)
		got := pipe.Do(ctx, "DEBUG", "DIGEST")
		if _, err := pipe.Exec(ctx); err != nil || got.Val() != want || len(all) < 20 {
			t.Errorf("%v: %d changes give digest %v, the node has %s: %v", args, len(all), got.Val(), want, err)
		}
	}
}

func TestHistorySaysWho(t *testing.T) {
	t.Parallel()
	c, ctx := startChanging(t, 1, "--lease-ttl", "30s"), t.Context()
	db := dialPatiently(t, c.Setup, c.Nodes[0].Addr)
	gone := func(ctx context.Context) error {
		if n, err := db.Exists(ctx, "k\n").Result(); err != nil || n > 0 {
			return fmt.Errorf("%d keys, %v", n, err)
		}
		return nil
	}
	logtest.Must(t, db.Set(ctx, "k\n", "1", 50*time.Millisecond).Err())
	testenv.Eventually(t, testenv.Patience, "expiry", gone)
	logtest.Must(t, errors.Join(db.Set(ctx, "a", "2", 0).Err(), db.Rename(ctx, "a", "k\n").Err(), db.Do(ctx, "CONFIG", "SET", "maxmemory-policy", "allkeys-lru", "maxmemory", "1").Err()))
	testenv.Eventually(t, testenv.Patience, "eviction", gone)
	const line, byApp = `\S+Z \d+ \[0\] `, `  # by user app from 127.0.0.1:\d+, client app\n`
	want := regexp.MustCompile(`^--since "2d" means \S+.*\n` + line + `SET "k\\n" 1 PXAT \d+` + byApp + line + `DEL "k\\n"  # by expiry\n` + line + `RENAME a "k\\n"` + byApp + line + `DEL "k\\n"  # by eviction\n$`)
	if out, code := c.Try("history", "--escaped", `k\n`, "--since", "2d"); code != 0 || !want.MatchString(out) {
		t.Errorf("exit code %d:\n%s", code, out)
	}
	if out, code := c.Try("changes", "--once", "--deltas", "--from", "1", "--match", "a"); code != 0 ||
		!strings.Contains(out, ` ~ [0] a string {"length":1,"value":"2"}`) || !strings.Contains(out, "printed 2 changes") {
		t.Errorf("exit code %d:\n%s", code, out)
	}
	for args, want := range map[string]int{
		"history k --since soon": 2, "changes --once --to=": 2, "changes --once --table t": 2,
		"changes --once --from 99999": 3, "changes --once --from 1-1-0000000000000000": 3,
	} {
		if out, code := c.Try(strings.Fields(args)...); code != want {
			t.Errorf("%s: exit code %d, want %d:\n%s", args, code, want, out)
		}
	}
}
