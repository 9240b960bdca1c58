package node

import (
	"fmt"
	"strings"
	"testing"
)

// TestRepliesOfRedis72 are those that the redis-server of the other tests, 7.0, does not
// know.
func TestRepliesOfRedis72(t *testing.T) {
	t.Parallel()
	n := startNode(t, nil)
	c := talk(t, n)
	for request, want := range map[string]string{
		"CLIENT NO-TOUCH on":    "+OK",
		"CLIENT NO-TOUCH OFF":   "+OK",
		"CLIENT NO-TOUCH maybe": "-ERR syntax error",
		"CLIENT NO-TOUCH":       "-ERR wrong number of arguments for 'client|no-touch' command",
		"COMMAND GETKEYS get":   "-ERR Invalid number of arguments specified for command",
	} {
		if got := c.Ask(request); got != want {
			t.Errorf("%s: %q, want %q", request, got, want)
		}
	}
}

// RESET leaves what the client library has said of itself.
func TestResetKeepsTheLibrary(t *testing.T) {
	t.Parallel()
	c := talk(t, startNode(t, nil))
	c.Expect([2]string{"CLIENT SETINFO LIB-NAME jedis", "+OK"}, [2]string{"CLIENT SETINFO LIB-VER 5", "+OK"},
		[2]string{"CLIENT SETNAME n", "+OK"}, [2]string{"RESET", "+RESET"})
	if got := c.Get("CLIENT INFO"); !strings.Contains(got, " name= ") || !strings.HasSuffix(got, "lib-name=jedis lib-ver=5") {
		t.Errorf("%s", got)
	}
}

// TestDoublesOfRedis72 goes through the replies that have doubles.
func TestDoublesOfRedis72(t *testing.T) {
	t.Parallel()
	c := talk(t, startNode(t, nil))
	for _, step := range [][2]string{
		{"ZADD z 1 a 1e-7 b 1e17 c", ":3"},
		{"ZINCRBY z 1.1 a", "2.1"},
		{"ZADD z INCR 0.1 b", "0.10000010000000001"},
		{"ZSCORE z c", "100000000000000000"},
		{"ZMSCORE z a", "[2.1]"},
		{"ZRANGE z 0 -1 WITHSCORES", "[b 0.10000010000000001 a 2.1 c 100000000000000000]"},
		{"ZRANK z a WITHSCORE", "[:1 2.1]"},
		{"ZUNION 1 z WEIGHTS 0.1 WITHSCORES", "[b 0.010000010000000002 a 0.21000000000000002 c 10000000000000000]"},
		{"ZSCAN z 0", "[0 [b 0.10000010000000001 a 2.1 c 100000000000000000]]"},
		{`EVAL "return {redis.call('zscore',KEYS[1],'a'), redis.call('echo',2.1)}" 1 z`, "[2.1 2.1]"},
		{"ZPOPMAX z", "[c 100000000000000000]"},
	} {
		if got := c.Get(step[0]); got != step[1] {
			t.Errorf("%s: %s, want %s", step[0], got, step[1])
		}
	}
	c.Get("ZADD z 2.1 a")
	c.Send("HELLO 3\r\nZSCORE z a\r\nPING")
	for line := c.Line(); line != "+PONG"; line = c.Line() {
		if line == ",2.1" {
			return
		}
	}
	t.Error("no double in RESP3")
}

// A key that expires in a transaction has nothing for those who wait for it: it serves them after.
func TestExpiredInTheTransaction(t *testing.T) {
	t.Parallel()
	n := startNode(t, nil)
	for _, tt := range [][2]string{
		{"BLPOP k 0", "RPUSH k a"}, {"BLMPOP 0 1 k LEFT", "RPUSH k a"}, {"BLMOVE k l LEFT LEFT 0", "RPUSH k a"},
		{"BZPOPMIN k 0", "ZADD k 1 a"}, {"BZMPOP 0 1 k MIN", "ZADD k 1 a"}, {"XREAD BLOCK 0 STREAMS k $", "XADD k * f v"},
	} {
		waits, c := talk(t, n), talk(t, n)
		waits.Block(tt[0])
		for _, r := range []string{"MULTI", tt[1], "PEXPIRE k 5", "DEBUG SLEEP 0.02", "EXEC"} {
			c.Get(r)
		}
		if got := c.Ask("EXISTS k l"); got != ":0" {
			t.Errorf("%s: %s keys are there", tt[0], got)
		}
		if l := waits.Listed(); !strings.Contains(l, " flags=b") {
			t.Errorf("%s was served: %s", tt[0], l)
		}
	}
}

// What a node leaves to others says so. This one takes no snapshots.
func TestElsewhere(t *testing.T) {
	t.Parallel()
	n := startNode(t, nil)
	c := talk(t, n)
	for _, request := range []string{"SAVE", "BGSAVE", "BGSAVE SCHEDULE", "BGREWRITEAOF", "REPLICAOF NO ONE", "SLAVEOF a 1", "FAILOVER", "SHUTDOWN NOSAVE",
		"MIGRATE a 1 k 0 5", "SYNC", "PSYNC ? -1", "REPLCONF capa eof"} {
		name, _, _ := strings.Cut(request, " ")
		if got := c.Ask(request); !strings.HasPrefix(got, "-ERR "+name+": ") || len(got) < 40 {
			t.Errorf("%s: %q", request, got)
		}
	}
	c.Expect([2]string{"LASTSAVE", fmt.Sprint(":", n.engine.Started().Unix())})
}
