package command_test

import (
	"slices"
	"testing"

	"github.com/redoubtdb/redoubt/internal/level"
	"github.com/redoubtdb/redoubt/internal/test/testenv"
)

// later is TestEqualsRedis for commands and options that Redis 7.0 lacks, with a server that
// has them.
type later struct {
	build    testenv.RedisBuild
	requests []request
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
		d.gen.requests, d.gen.sensible = l.requests, true
		d.subject.ctx.Level = level.Newest
		d.run(sequenceLen)
		d.finish()
		d.redis.Close()
		d.events.Close()
		if t.Failed() {
			t.Fatalf("again: REDOUBT_TEST_SEED=%d REDOUBT_TEST_ROUNDS=1 go test -run %s ./node/command", seed, t.Name())
		}
	}
	table := newTable()
	for _, r := range l.requests {
		if count >= laterSequences && table.Find([]byte(r.name)).Sub == nil && successes[r.name] == 0 {
			t.Errorf("%s never succeeded: the sequences do not test it", r.name)
		}
	}
}

// requestsNamed are the requests of some commands of Redis 7.0.
func requestsNamed(names ...string) []request {
	return slices.DeleteFunc(allRequests(), func(r request) bool { return !slices.Contains(names, r.name) })
}

func TestKeysEqualLaterServers(t *testing.T) {
	for _, build := range []testenv.RedisBuild{testenv.Redis74, testenv.Redis8, testenv.Valkey9} {
		t.Run(string(build), later{build: build, requests: requestsNamed("mset", "get", "hset", "hdel", "hgetall", "del", "rename", "persist", "pttl")}.compare)
	}
}
