package command_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// later is TestEqualsRedis for commands and options that Redis 7.0 lacks, with a server that
// has them.
type later struct {
	build    testenv.RedisBuild
	requests []request
	exact    bool // see generator
	// same reports whether replies whose bytes differ are as good as equal; it may be nil.
	// sameReply's own exceptions hold beside it.
	same func(d *driver, name string, args [][]byte, want, got []byte) bool
}

const laterSequences = 10

// compare runs the sequences. Each of the commands must have succeeded in them.
func (l later) compare(t *testing.T) {
	t.Helper()
	redis := startOracle(t, l.build)
	successes := map[string]int{}
	first, count := testenv.Seed(t, 0), testenv.Rounds(t, laterSequences)
	for seed := first; seed < first+uint64(count); seed++ {
		d := newDriver(t, redis.Addr, seed)
		d.later, d.successes = &l, successes
		d.gen.requests, d.gen.sensible, d.gen.exact = l.requests, true, l.exact
		d.run(sequenceLen)
		d.finish()
		d.redis.Close()
		d.events.Close()
		if t.Failed() {
			t.Fatalf("again: REDOUBT_TEST_SEED=%d REDOUBT_TEST_ROUNDS=1 go test -run %s ./data/command", seed, t.Name())
		}
	}
	table := newTable()
	for _, r := range l.requests {
		if count >= laterSequences && table.Find([]byte(r.name)).Sub == nil && successes[r.name] == 0 {
			t.Errorf("%s never succeeded: the sequences do not test it", r.name)
		}
	}
}

// compareKeys compares the data with a server's, key by key. Sorted sets are read, since their digests
// depend on how a version prints scores.
func (s *subject) compareKeys(server *commandtest.Client) {
	s.t.Helper()
	var asked [][]string
	var ours []string
	expect := func(reply string, request ...string) {
		asked, ours = append(asked, request), append(ours, reply)
		server.Send(raw(request...)...)
	}
	defer func(db int) { s.ctx.DB = db }(s.ctx.DB)
	for s.ctx.DB = databases - 1; s.ctx.DB >= 0; s.ctx.DB-- {
		db := s.ks.DB(s.ctx.DB)
		expect("+OK\r\n", "SELECT", fmt.Sprint(s.ctx.DB))
		expect(fmt.Sprintf(":%d\r\n", db.Len()), "DBSIZE")
		var sorted []string
		db.Each(func(key []byte, ref keyspace.Ref) bool {
			if ref.ZSet() != nil {
				sorted = append(sorted, string(key))
			} else {
				expect(fmt.Sprintf("*1\r\n+%x\r\n", db.KeyRedisDigest(key)), "DEBUG", "DIGEST-VALUE", string(key))
			}
			return true
		})
		for _, key := range sorted {
			request := args("ZRANGE", key, "0", "-1", "WITHSCORES")
			reply, _ := s.do(raw(request...))
			expect(string(reply), request...)
		}
	}
	server.Flush()
	for i, got := range ours {
		if want := commandtest.Doubles(server.Receive()); string(want) != string(commandtest.Doubles([]byte(got))) {
			s.t.Errorf("%q\nredis:   %.500q\nredoubt: %.500q", asked[i], want, got)
		}
	}
}

// requestsNamed are the requests of some commands of Redis 7.0.
func requestsNamed(names ...string) []request {
	return slices.DeleteFunc(allRequests(), func(r request) bool { return !slices.Contains(names, r.name) })
}

// TestChangesEqualRedis74 has what TestEqualsRedis leaves out because Redis 7.0 does it otherwise.
func TestChangesEqualRedis74(t *testing.T) {
	changed := requestsNamed("bitcount", "bitpos", "sinterstore")
	t.Run("bits and sets", later{build: testenv.Redis74, requests: slices.Concat(changed, bitmapRequests,
		requestsNamed("sadd", "smembers", "del"), []request{keysOf(changed)})}.compare)
	t.Run("streams", later{build: testenv.Redis74, requests: streamRequests,
		same: func(_ *driver, _ string, _ [][]byte, want, got []byte) bool {
			return strings.Replace(string(want), "Print this help", "Prints this help", 1) == string(got)
		}}.compare)
}

// TestEffectsOfLaterCommands: they are in words that all nodes of the shard read.
func TestEffectsOfLaterCommands(t *testing.T) {
	const stream = "XADD s 1 a 1;XADD s 2 a 1;XADD s 3 a 1;XGROUP CREATE s g 0;XREADGROUP GROUP g c STREAMS s >;"
	for _, tt := range []struct {
		requests, want string
	}{
		{"SET k a;SET k b IFEQ a EX 1", "SET k b PXAT 1700000001000"},
		{"SET k a;SET k b IFNE a", ""},
		{"SET k a;SET k b GET IFDEQ short", ""},
		{"SET k a;DELEX k", "DEL k"},
		{"SET k a;DELEX k IFNE b", "DEL k"},
		{"SET k a;DELIFEQ k a", "DEL k"},
		{"MSETEX 2 a 1 b 2 NX PX 5", "SET a 1 PXAT 1700000000005; SET b 2 PXAT 1700000000005"},
		{"SET a 0 PXAT 1;MSETEX 1 a 1 KEEPTTL", "DEL a; SET a 1 KEEPTTL"},
		{"INCREX k BYFLOAT 1.5 PX 5", "SET k 1.5 KEEPTTL; PEXPIREAT k 1700000000005"},
		{"INCREX k UBOUND 0", ""},
		{"SET a x;BITOP ONE d a", "BITOP ONE d a"},
		{"ZADD z 7 m;ZUNIONSTORE z 2 z z AGGREGATE COUNT", "ZUNIONSTORE z 2 z z AGGREGATE COUNT"},
		{stream + "XACKDEL s g ACKED IDS 2 2 9", "XACK s g 2-0; XDEL s 2-0"},
		{stream + "XDEL s 2;XDELEX s DELREF IDS 1 2", "XACK s g 2-0"},
		{stream + "XTRIM s MINID 3 DELREF", "XACK s g 1-0 2-0; XTRIM s MAXLEN = 1"},
		{stream + "XADD s KEEPREF MAXLEN 1 4 a 1", "XADD s MAXLEN = 1 4-0 a 1"},
		{stream + "XACK s g 2;XADD s ACKED MAXLEN 0 4 a 1", "XADD s MAXLEN = 3 ACKED 4-0 a 1"},
		{stream + "XACK s g 1;XTRIM s MAXLEN 0 ACKED", "XTRIM s MAXLEN = 2"},
	} {
		s := newSubject(t, 1, testNow, 2)
		s.strict = true
		for request := range strings.SplitSeq(tt.requests, ";") {
			s.do(raw(strings.Fields(request)...))
		}
		if got := s.effects(); got != tt.want {
			t.Errorf("%s: effects %q, want %q", tt.requests, got, tt.want)
		}
	}
}
