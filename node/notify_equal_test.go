package node

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// notified are commands of all types, one after the other on the same data, whose events are compared.
const notified = `
	SET k v
	SET k v
	SET k v EX 100
	SET k v PX 1 KEEPTTL
	SET k w KEEPTTL
	SET k v NX
	SET k v XX GET
	SETNX k v
	SETNX k2 v
	SETEX k2 100 v
	PSETEX k2 100000 v
	GETSET k2 x
	GETDEL k2
	GETDEL k2
	GETEX k EX 100
	GETEX k PERSIST
	GETEX k PERSIST
	GETEX k EXAT 1
	GET k
	MSET a 1 b 2 a 3
	MSETNX a 1 c 3
	MSETNX c 3 d 4
	APPEND a x
	APPEND new x
	SETRANGE new 3 y
	SETRANGE new2 0 ""
	INCR n
	INCRBY n 5
	DECR n
	DECRBY n 2
	INCRBYFLOAT n 1.5
	INCR a
	SETBIT bits 7 1
	SETBIT bits 7 1
	BITFIELD bits SET u8 0 255 GET u8 0
	BITFIELD bits GET u8 0
	BITOP AND bits2 bits a
	BITOP AND bits2 nokey nokey2
	PFADD hll a b c
	PFADD hll a
	PFADD hll
	PFADD hll2
	PFMERGE hll3 hll hll2
	PFCOUNT hll3
	LPUSH l 1 2 3
	RPUSH l 4
	LPUSHX l 5
	LPUSHX nol 5
	RPUSHX l 6
	LINSERT l BEFORE 1 x
	LINSERT l BEFORE nosuch x
	LSET l 0 y
	LREM l 0 x
	LREM l 0 nosuch
	LTRIM l 0 3
	LPOP l
	RPOP l 1
	LPOP l 0
	RPOPLPUSH l l2
	LMOVE l l2 LEFT RIGHT
	LMOVE l2 l2 LEFT RIGHT
	LMPOP 2 l l2 LEFT COUNT 10
	RPUSH l 1
	LTRIM l 5 3
	RPUSH l 1
	LREM l 0 1
	BLPOP l2 nol 0.01
	BLMOVE l2 l3 LEFT LEFT 0.01
	SADD s a b c
	SADD s a
	SADD ints 1 2 3
	SREM s a
	SREM s a
	SPOP s
	SMOVE s s2 nosuch
	SADD s x
	SMOVE s s2 x
	SPOP s 10
	SPOP s2 10
	SADD s a b c
	SADD s2 b c d
	SINTERSTORE s3 s s2
	SUNIONSTORE s3 s s2
	SDIFFSTORE s3 s s2
	SDIFFSTORE s3 s s
	SDIFFSTORE s3 s s
	SREM s a b c
	HSET h a 1 b 2
	HSET h a 1
	HSETNX h a 1
	HSETNX h c 1
	HMSET h d 1
	HINCRBY h a 2
	HINCRBYFLOAT h a 2.5
	HDEL h a b
	HDEL h nosuch
	HDEL h c d
	ZADD z 1 a 2 b 3 c
	ZADD z 1 a
	ZADD z 2 a
	ZADD z INCR 2 a
	ZADD z XX 2 nosuch
	ZADD noz XX 2 nosuch
	ZINCRBY z 2 a
	ZREM z a
	ZREM z a
	ZPOPMIN z
	ZPOPMAX z 1
	ZADD z 1 a 2 b 3 c 4 d 5 e 6 f
	ZREMRANGEBYSCORE z 1 1
	ZREMRANGEBYRANK z 0 0
	ZREMRANGEBYLEX z [c [c
	ZREMRANGEBYSCORE z 10 20
	ZRANGESTORE z2 z 0 -1
	ZRANGESTORE z2 z 10 20
	ZUNIONSTORE z2 2 z z
	ZINTERSTORE z2 2 z z
	ZDIFFSTORE z2 2 z z
	ZDIFFSTORE z2 2 z z
	ZMPOP 1 z MIN COUNT 10
	BZPOPMIN z 0.01
	GEOADD geo 13.361389 38.115556 p 15.087269 37.502669 q
	GEOSEARCHSTORE geo2 geo FROMLONLAT 15 37 BYRADIUS 200 km
	GEOSEARCHSTORE geo2 geo FROMLONLAT 0 0 BYRADIUS 1 km
	GEORADIUS geo 15 37 200 km STORE geo3
	XADD x 1-1 a 1
	XADD x MAXLEN 1 2-1 a 1
	XADD x 3-1 a 1
	XADD nox NOMKSTREAM 3-1 a 1
	XTRIM x MAXLEN 1
	XTRIM x MAXLEN 1
	XADD x 4-1 a 1
	XDEL x 3-1
	XDEL x 3-1
	XSETID x 9-9
	XGROUP CREATE x g 0
	XGROUP CREATE x2 g 0 MKSTREAM
	XGROUP CREATECONSUMER x g c
	XGROUP CREATECONSUMER x g c
	XREADGROUP GROUP g d COUNT 1 STREAMS x >
	XREADGROUP GROUP g c COUNT 1 STREAMS x >
	XCLAIM x g c 0 4-1
	XAUTOCLAIM x g e 0 0
	XACK x g 4-1
	XGROUP SETID x g 0
	XGROUP DELCONSUMER x g c
	XGROUP DESTROY x g
	XGROUP DESTROY x g
	SORT a STORE sorted
	RPUSH unsorted 3 1 2
	SORT unsorted STORE sorted
	SORT nosuch STORE sorted
	EXPIRE n 100
	EXPIRE n 100 NX
	PEXPIRE n 100000
	EXPIREAT n 1
	EXPIRE nosuch 1
	PERSIST a
	EXPIRE b 100
	PERSIST b
	RENAME a a2
	RENAME a2 b
	RENAMENX b b2
	RENAMENX b2 c
	COPY b2 b3
	COPY b2 b3 REPLACE
	COPY b2 b3 DB 1
	MOVE b2 2
	MOVE nosuch 2
	RESTORE r 0 <dump>
	RESTORE r 100000 <dump> REPLACE
	DEL b3 nosuch c
	UNLINK d
	TOUCH hll
	EXISTS nosuch hll
	TTL nosuch
	TYPE nosuch
	DUMP nosuch
	OBJECT ENCODING nosuch
	GET nosuch
	HGET nosuch f
	LRANGE nosuch 0 -1
	MGET nosuch hll
	MULTI
	SET m 1
	DEL m
	EXEC
	EVAL "redis.call('set','m',1) redis.call('del','m') return 1" 0
	SET short 1 PX 1
	SWAPDB 0 1
	SWAPDB 0 1
	FLUSHDB
	FLUSHALL
`

// TestNotificationsEqualRedis compares the events of many commands, in order, with those of a
// real redis-server.
func TestNotificationsEqualRedis(t *testing.T) {
	testenv.Extended(t)
	t.Parallel()
	redis, n := testenv.StartRedis(t), startNode(t, nil)
	told := func(addr, classes string) []string {
		listener, c, other := commandtest.Talk(t, addr), commandtest.Dial(t, addr), commandtest.Dial(t, addr)
		c.Do("FLUSHALL")
		if got := string(c.Do("CONFIG", "SET", "notify-keyspace-events", classes)); got != "+OK\r\n" {
			t.Fatal(got)
		}
		c.Do("SET", "dumped", "1")
		dump, err := commandtest.Parse(c.Do("DUMP", "dumped"))
		if err != nil {
			t.Fatal(err)
		}
		listener.Get("PSUBSCRIBE __key*__:*")
		var all []string
		for line := range strings.Lines(notified) {
			if line = strings.TrimSpace(line); line == "" {
				continue
			}
			words := commandtest.Words(line)
			if i := slices.Index(words, "<dump>"); i > 0 {
				words[i] = dump.Text
			}
			c.Do(words...)
			for strings.Contains(line, "short") && string(c.Do("GET", "short")) != "$-1\r\n" { // until its time has passed
			}
			all = append(all, line)
			other.Do("PUBLISH", "__key__:end", "end")
			for {
				m := strings.TrimPrefix(listener.Reply(), "[pmessage __key*__:* ")
				if m == "__key__:end end]" {
					break
				}
				all = append(all, "   "+m)
			}
		}
		return all
	}
	for _, classes := range []string{"KEA", "KEg$lshzxetdnm", "Kg", "El", ""} {
		want, got := told(redis.Addr, classes), told(n.Addr(), classes)
		if diff := differingLines(want, got); diff != "" {
			t.Errorf("notify-keyspace-events %q:\n%s", classes, diff)
		}
	}
	// What is kept is shown as Redis shows it.
	r, c := commandtest.Dial(t, redis.Addr), commandtest.Dial(t, n.Addr())
	for _, classes := range []string{"", "A", "KEA", "EKm", "nlg$K", "g$lshzxetd", "KEx", "Q", "KE x", "AmE"} {
		for _, request := range [][]string{{"CONFIG", "SET", "notify-keyspace-events", classes}, {"CONFIG", "GET", "notify-keyspace-events"}} {
			if want, got := string(r.Do(request...)), string(c.Do(request...)); got != want {
				t.Errorf("%q: %q, want %q", request, got, want)
			}
		}
	}
}

// differingLines lists the requests that were followed by other lines, with both.
func differingLines(want, got []string) string {
	split := func(all []string) (parts [][]string) {
		for _, l := range all {
			if !strings.HasPrefix(l, " ") {
				parts = append(parts, nil)
			}
			parts[len(parts)-1] = append(parts[len(parts)-1], l)
		}
		return parts
	}
	var b strings.Builder
	w, g := split(want), split(got)
	for i := range w {
		if strings.Join(w[i], "\n") != strings.Join(g[i], "\n") {
			fmt.Fprintf(&b, "%s\n  want %q\n  got  %q\n", w[i][0], w[i][1:], g[i][1:])
		}
	}
	return b.String()
}
