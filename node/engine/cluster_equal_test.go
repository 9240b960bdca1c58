package engine_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/relay/cluster"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// clusterOracle connects to a primary with all slots, and to Redis 8.8 set up in the same way.
func clusterOracle(t *testing.T) (ours, theirs *commandtest.Client) {
	n := clusterPrimary(t)
	redis := testenv.Redis8.Start(t, "--cluster-enabled", "yes", "--cluster-port", fmt.Sprint(testenv.FreePort(t)),
		"--cluster-announce-ip", "10.0.0.1", "--cluster-announce-port", "7001", "--cluster-announce-bus-port", "7001", "--cluster-announce-hostname", "a.example")
	ours, theirs = commandtest.Dial(t, n.ln.ClusterAddr()), commandtest.Dial(t, redis.Addr)
	theirs.Do("CLUSTER", "ADDSLOTSRANGE", "0", "16383")
	testenv.Eventually(t, testenv.Patience, "Redis to serve its slots", func(context.Context) error {
		if info := string(theirs.Do("CLUSTER", "INFO")); !strings.Contains(info, "cluster_state:ok") {
			return errors.New(info)
		}
		return nil
	})
	id := func(what string) string { return strings.Fields(string(theirs.Do("CLUSTER", what)))[1] }
	n.view.Store(&cluster.View{Self: id("MYID"), Slots: n.slots, Shards: []cluster.Shard{{
		ID: id("MYSHARDID"), Primary: &cluster.Node{ID: id("MYID"), Endpoint: cluster.Endpoint{IP: "10.0.0.1", Port: 7001, Hostname: "a.example"}},
	}}})
	n.e.Router.ViewChanged()
	return ours, theirs
}

// multiKeyRequests have a placeholder for each key: S string, L list, T set, Z sorted set, H HyperLogLog, X stream, G geo.
var multiKeyRequests = []string{
	"SET $S 1", "GET $S", "MSET $S 1 $S 2", "MSETNX $S 1 $S 2", "MGET $S $S $S", "DEL $S $L", "UNLINK $T $Z", "EXISTS $S $L", "TOUCH $S $S",
	"RENAME $S $S", "RENAMENX $S $S", "COPY $S $S", "LCS $S $S", "BITOP OR $S $S $S", "MSETEX 2 $S 1 $S 2", "OBJECT REFCOUNT $L",
	"RPUSH $L 1 2", "LMOVE $L $L LEFT RIGHT", "RPOPLPUSH $L $L", "LMPOP 2 $L $L LEFT", "LMPOP 3 $L $L LEFT", "BLPOP $L $L never", "BLMOVE $L $L UP DOWN 0",
	"SADD $T 1 2", "SMOVE $T $T 1", "SINTERCARD 2 $T $T", "SUNIONSTORE $T $T $T", "SDIFFSTORE $T $T $T",
	"ZADD $Z 1 a", "ZUNIONSTORE $Z 2 $Z $Z", "ZINTER 2 $Z $Z", "ZDIFFSTORE $Z 1 $Z", "ZRANGESTORE $Z $Z 0 -1", "ZMPOP 2 $Z $Z MIN", "ZUNIONSTORE $Z 0 $Z",
	"PFADD $H a", "PFCOUNT $H $H", "PFMERGE $H $H", "XREAD STREAMS $X $X 0 0", "XREAD COUNT 1 STREAMS $X 0",
	"GEOADD $G 1 1 a", "GEORADIUS $G 1 1 9 km STORE $G", "GEOSEARCHSTORE $G $G FROMLONLAT 1 1 BYRADIUS 9 km",
	"SORT $L STORE $L", "SORT $L BY $S*", "SORT $L BY *$S", "SORT $L BY nosort GET $S", "SORT_RO $L GET # GET $S*", "SORT $L GET $S*->f",
	"SPUBLISH $S m", "SWAPDB 0 0", "DBSIZE", "UNWATCH", "ASKING", "MULTI", "WATCH $S", "WATCH $S $S",
}

// scriptRequest calls a script or function with any flags, whose keys are declared or not.
func scriptRequest(rng *rand.Rand, key func(kind string) string) []string {
	var body string
	for range 1 + rng.IntN(2) {
		switch rng.IntN(3) {
		case 0:
			body += fmt.Sprintf("redis.call('exists','%s','%s') ", key("S"), key("S"))
		default:
			body += fmt.Sprintf("redis.call('set','%s',1) ", key("S"))
		}
	}
	heads := []string{"", "#!lua\n", "#!lua flags=allow-cross-slot-keys\n", "#!lua flags=no-cluster\n"}
	request := []string{"EVAL", heads[rng.IntN(len(heads))] + body + "return 1"}
	if rng.IntN(3) == 0 {
		request = []string{"FCALL", []string{"plain", "cross", "never"}[rng.IntN(3)]}
	}
	declared := rng.IntN(3)
	request = append(request, fmt.Sprint(declared))
	for range declared {
		request = append(request, key("S"))
	}
	return append(request, key("S"), key("S"))
}

const crossSlotLibrary = `#!lua name=slots
local function set(keys, args) redis.call('set', args[1], 1) return redis.call('set', args[2], 2) end
redis.register_function('plain', set)
redis.register_function{function_name='cross', callback=set, flags={'allow-cross-slot-keys'}}
redis.register_function{function_name='never', callback=set, flags={'no-cluster'}}`

func TestClusterModeEqualsRedis(t *testing.T) {
	ours, theirs := clusterOracle(t)
	differences, transaction, queuedScript := 0, "", false
	same := func(request ...string) string {
		t.Helper()
		got, want := string(ours.Do(request...)), string(theirs.Do(request...))
		if request[0] == "MULTI" && want[0] == '+' {
			transaction = ""
		}
		switch request[0] {
		case "EVAL", "FCALL":
			queuedScript = queuedScript || want == "+QUEUED\r\n"
		case "EXEC":
			queuedScript = false
		}
		transaction += fmt.Sprintf("%q: %q\n", request, want)
		if got != want {
			t.Errorf("%q\n got  %q\n want %q", request, got, want)
			if request[0] == "EXEC" {
				t.Log(transaction)
			}
			if differences++; differences > 10 {
				t.FailNow()
			}
		}
		return want
	}

	same("FUNCTION", "LOAD", crossSlotLibrary)
	rng := rand.New(rand.NewPCG(testenv.Seed(t, 1), 0))
	key := func(kind string) string {
		return []string{"{a}", "{a}", "{a}", "{a}x", "{b}", "{}"}[rng.IntN(6)] + kind
	}
	placeholder := regexp.MustCompile(`\$.`)
	generate := func() []string {
		// Redis does not confine a transaction's second script to the slot of its declared keys. Redoubt does.
		if rng.IntN(5) == 0 && !queuedScript {
			return scriptRequest(rng, key)
		}
		return strings.Fields(placeholder.ReplaceAllStringFunc(multiKeyRequests[rng.IntN(len(multiKeyRequests))], func(p string) string { return key(p[1:]) }))
	}
	outcomes := map[string]int{} // of EXEC, by their first two bytes
	for range 600 {
		same(generate()...)
		if rng.IntN(4) == 0 {
			same("WATCH", key("S"), key("S"))
		}
		same(generate()...)
		same("MULTI")
		for range 1 + rng.IntN(3) {
			same(generate()...)
		}
		outcomes[same("EXEC")[:2]]++
	}
	if outcomes["-C"] < 10 || outcomes["-E"] < 10 || outcomes["*2"] < 10 {
		t.Errorf("the generator should make transactions that run, abort and span slots: %v", outcomes)
	}

	// After a watched key has changed, the keys of further commands do not count.
	for request := range strings.SplitSeq("RESET;WATCH a;SET a 1;MULTI;SET a 1;SET b 1;EXEC;WATCH a;SET a 1;MULTI;SET a 1;SET b 1;MGET a b;EXEC", ";") {
		same(strings.Fields(request)...)
	}

	same("RESET")
	same("FLUSHALL")
	same("SET", "a", "1")
	self := strings.Fields(same("CLUSTER", "MYID"))[1]
	for _, proto := range []string{"2", "3"} {
		ours.Do("HELLO", proto)
		theirs.Do("HELLO", proto)
		for request := range strings.SplitSeq("SLOTS;SHARDS;MYSHARDID;LINKS;KEYSLOT a;KEYSLOT {}a;KEYSLOT x{a}{b};REPLICAS "+self+";SLAVES nobody;"+
			"COUNT-FAILURE-REPORTS "+self+";COUNT-FAILURE-REPORTS nobody;COUNTKEYSINSLOT 15495;COUNTKEYSINSLOT 16384;COUNTKEYSINSLOT x;"+
			"GETKEYSINSLOT 15495 5;GETKEYSINSLOT 15495 0;GETKEYSINSLOT 1 -1;GETKEYSINSLOT -1 1;GETKEYSINSLOT 1 x;"+
			"SLOT-STATS SLOTSRANGE 15494 15496;SLOT-STATS SLOTSRANGE 2 1;SLOT-STATS SLOTSRANGE 0 16384;SLOT-STATS SLOTSRANGE 1;SLOT-STATS ORDERBY cpu-usec;"+
			"SLOT-STATS ORDERBY key-count LIMIT 3;SLOT-STATS ORDERBY key-count ASC LIMIT 2;SLOT-STATS ORDERBY key-count LIMIT 0;"+
			"SLOT-STATS ORDERBY key-count ASC DESC;SLOT-STATS ORDERBY key-count LIMIT", ";") {
			same(strings.Fields("CLUSTER " + request)...)
		}
	}
	same("SSUBSCRIBE", "a", "b")

	text := func(c *commandtest.Client, what string) string {
		v, err := commandtest.Parse(c.Do("CLUSTER", what))
		if err != nil {
			t.Fatal(err)
		}
		return v.Text
	}
	// Redis appends fields of its cluster bus to the address, and counters to INFO.
	if got, want := text(ours, "NODES"), regexp.MustCompile(`,[a-z-]+=[^, ]*`).ReplaceAllString(text(theirs, "NODES"), ""); got != want {
		t.Errorf("CLUSTER NODES\n got  %q\n want %q", got, want)
	}
	for line := range strings.Lines(strings.TrimPrefix(text(ours, "INFO"), "txt:")) {
		if want := text(theirs, "INFO"); !strings.Contains(want, line) {
			t.Errorf("CLUSTER INFO has %q, and in Redis is\n%s", line, want)
		}
	}
}
