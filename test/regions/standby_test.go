package regions

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/dev"
	"github.com/redoubtdb/redoubt/test/keytest"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// everyType has writes, each with a read that shows it.
var everyType = [][2]string{
	{"SET string v EX 9999", "PEXPIRETIME string"},
	{"HSET doc:1 title hello", "HGETALL doc:1"},
	{"HEXPIRE doc:1 9999 FIELDS 1 title", "HPEXPIRETIME doc:1 FIELDS 1 title"},
	{"RPUSH list a b", "LRANGE list 0 -1"},
	{"SADD set a b", "SMISMEMBER set a b"},
	{"ZADD zset 1 a", "ZRANGE zset 0 -1 WITHSCORES"},
	{"XADD stream * f v", "XRANGE stream - +"},
	{"XGROUP CREATE stream workers 0", "XLEN stream"},
	{"XREADGROUP GROUP workers w STREAMS stream >", "XPENDING stream workers"},
	{"SETBIT bits 9 1", "BITCOUNT bits"},
	{"PFADD hll a b", "PFCOUNT hll"},
	{"GEOADD geo 13 52 berlin", "GEOHASH geo berlin"},
	{`JSON.SET json $ {"a":[1]}`, "JSON.GET json"},
	{"EVAL return(redis.call('INCR',KEYS[1])) 1 scripted", "EVAL return(redis.call('GET',KEYS[1])) 1 scripted"},
	{"FCALL bump 1 called", "GET called"},
	{"FT.CREATE docs PREFIX 1 doc: SCHEMA title TEXT", "FT.SEARCH docs hello"},
}

func (r *region) incrementInTransaction() error {
	ctx := r.t.Context()
	_, err := r.client.TxPipelined(ctx, func(p redis.Pipeliner) error {
		p.Incr(ctx, "x")
		return p.Incr(ctx, "y").Err()
	})
	return err
}

// block sends a blocking command. The result waits for its reply.
func (r *region) block(words string) func() string {
	r.t.Helper()
	answer := make(chan string, 1)
	go func() { answer <- fmt.Sprint(r.do(words)) }() // ends with the client
	testenv.Eventually(r.t, patience, words+" blocks", func(context.Context) error {
		if info, err := r.do("INFO clients"); !strings.Contains(fmt.Sprint(info), "blocked_clients:1") {
			return fmt.Errorf("%v %v", info, err)
		}
		return nil
	})
	return func() string { return <-answer }
}

// The two directories find each other without a proxy, on new ports after each start.
func TestStandbyOfADirectory(t *testing.T) {
	testenv.Exhaustive(t)
	t.Parallel()
	a, b := newDev(t, "a", false), newDev(t, "b", false)
	a.Args = append(a.Args, "--requirepass", password, "--encryption-key", keytest.File(t), "--encrypt-snapshots")
	b.refuses("start that dev first", append(b.Args, "--standby-of", a.Dir)...)
	a.start()
	a.awaitReply("lib", "FUNCTION LOAD", "#!lua name=lib\nredis.register_function('bump', function(k) return redis.call('INCR', k[1]) end)")
	a.run("snapshot", "create")
	b.start("--standby-of", a.Dir)
	third := newDev(t, "c", false)
	third.refuses("already paired", append(third.Args, "--standby-of", a.Dir)...)

	for _, c := range everyType {
		_, err := a.do(c[0])
		must(t, err)
	}
	must(t, a.incrementInTransaction())
	large := strings.Repeat("x", 2<<20)
	a.awaitReply("OK", "SET large", large)
	b.awaitReply(large, "GET large")
	b.awaitReply("[1 1]", "MGET x y")
	for _, c := range everyType {
		if _, err := b.do(c[0]); err == nil || !strings.Contains(err.Error(), "READONLY") {
			t.Errorf("%s in the standby: %v", c[0], err)
		}
		want, err := a.do(c[1])
		must(t, err)
		b.awaitReply(fmt.Sprint(want), c[1])
	}
	if b.incrementInTransaction() == nil {
		t.Error("the standby has executed a transaction")
	}

	reader, worker := b.block("XREAD BLOCK 0 STREAMS events $"), a.block("BLPOP jobs 0")
	a.awaitReply("1-1", "XADD events 1-1 f v")
	if got := reader(); !strings.Contains(got, "1-1") {
		t.Errorf("XREAD in the standby: %s", got)
	}
	b.switchOver()
	if got := worker(); !strings.Contains(got, "READONLY") && !strings.Contains(got, "UNBLOCKED") {
		t.Errorf("BLPOP in the former primary: %s", got)
	}
	b.awaitReply("OK", "SET switched 1")
	must(t, b.incrementInTransaction())
	a.awaitReply("[2 2]", "MGET x y")
	if _, err := a.doWith(a.client, "GET x"); !redis.HasErrorPrefix(err, formerPrimaryRead) {
		t.Errorf("GET in the former primary: %v", err)
	}

	for _, d := range []*devRegion{a, b} {
		if code := d.Interrupt(patience); code != 0 {
			t.Errorf("%s has exited with code %d", d.name, code)
		}
		d.start()
		b.awaitReply("OK", "SET restarted", d.name)
		a.awaitReply(d.name, "GET restarted")
		a.awaitReply("READONLY", "DEL x")
	}
}

func (d *devRegion) signalPrimary(shard int, signal syscall.Signal) (pid int) {
	d.t.Helper()
	testenv.Eventually(d.t, patience, "dev knows the primary's process", func(context.Context) error {
		text, err := os.ReadFile(dev.PrimaryPIDFile(d.Dir, shard))
		if err == nil {
			pid, err = strconv.Atoi(strings.TrimSpace(string(text)))
		}
		return err
	})
	must(d.t, syscall.Kill(pid, signal))
	return pid
}

func (d *devRegion) shards() []int {
	d.t.Helper()
	e, err := dev.ReadEndpoints(d.Dir)
	must(d.t, err)
	return e.Shards()
}

func TestStandbyFollowsFailoversAndResharding(t *testing.T) {
	a, b := startPair(t, "1", "--shards", "2")
	l := startLoad(t, &a.region, &b.region)
	a.awaitReply("OK", "FT.CREATE docs PREFIX 1 doc: SCHEMA title TEXT")
	for i := range 50 {
		a.awaitReply("OK", "HMSET", fmt.Sprint("doc:", i), "title", "hello")
	}
	for _, change := range []func(){
		func() { a.run("reshard", "--yes", "--shards", "3") },
		func() { a.run("reshard", "--yes", "--shards", "2") },
		func() {
			a.run("failover", "--shard", "0")
			a.signalPrimary(1, syscall.SIGKILL)
			b.signalPrimary(0, syscall.SIGKILL)
		},
	} {
		change()
		l.awaitWrites(&a.region)
		l.verify(&b.region, nil)
		b.awaitReply("[50]", "FT.SEARCH docs hello LIMIT 0 0")
		testenv.Eventually(t, patience, "both regions run the same shards", func(context.Context) error {
			if !slices.Equal(a.shards(), b.shards()) {
				return fmt.Errorf("%v and %v", a.shards(), b.shards())
			}
			return nil
		})
	}
	if hint := " reshard --dir "; !strings.Contains(a.Log(), hint) || strings.Contains(b.Log(), hint) {
		t.Error("only the primary region should suggest a resharding")
	}
	b.refuses("standby", "reshard", "--yes", "--shards", "3")
	l.handOver(&b.region, b.switchOver)
	l.verify(&b.region, nil)
}
