package node

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/test/testenv"
)

func TestJSONWithOtherFeatures(t *testing.T) {
	p := newPair(t)
	c, listener := commandtest.Talk(t, primaryPort(p.primary)), commandtest.Talk(t, primaryPort(p.primary))
	contains := func(request, want string) {
		t.Helper()
		if got := c.Get(request); !strings.Contains(got, want) {
			t.Errorf("%s: %s, want %s", request, got, want)
		}
	}
	c.Get("CONFIG SET notify-keyspace-events Kd")
	listener.Get("SUBSCRIBE __keyspace@0__:k")
	for _, step := range [][2]string{
		{`JSON.SET k $ [1]`, "+OK"}, {"MODULE LIST", "name ReJSON ver"}, {"INFO modules", "module:name=search,ver=80000,"},
		{"COMMAND GETKEYS JSON.MSET a $ 1 b $ 2", "[a b]"},
		{"COMMAND INFO json.get", "@json"}, {"MULTI", "+OK"}, {"JSON.ARRAPPEND k $ 2", "+QUEUED"}, {"JSON.NUMINCRBY k $[*] 1", "+QUEUED"}, {"EXEC", "[2,3]"},
		{`EVAL "return redis.call('JSON.ARRAPPEND', KEYS[1], '.', 4)" 1 k`, ":3"},
		{"ACL SETUSER u on ~k +@json -@write", "+OK"}, {"ACL DRYRUN u JSON.GET k", "OK"}, {"ACL DRYRUN u JSON.DEL k", "no permissions"},
		{"ACL DRYRUN u JSON.MGET k other $", "'other' key"}, {"ACL DRYRUN u JSON.DEBUG MEMORY other", "'other' key"},
		{"CONFIG SET maxmemory 1", "+OK"}, {"JSON.ARRAPPEND k $ 5", "-OOM"}, {"JSON.ARRPOP k . 0", "2"}, {"CONFIG SET maxmemory 0", "+OK"},
	} {
		contains(step[0], step[1])
	}
	if got := listener.Reply(); !strings.Contains(got, "json.set") {
		t.Errorf("the first notification is %s", got)
	}
	large := commandtest.Dial(t, primaryPort(p.primary))
	large.Do("JSON.SET", "large", "$", `{"text":"`+strings.Repeat("x", 2<<20)+`"}`) // parsed without the engine's lock
	// Under the race detector, the replica can take longer than standBackFor to parse it, and the old primary would lead again.
	written := p.primary.committedSeq()
	testenv.Eventually(t, testenv.Patience, "the replica to apply the large document", func(context.Context) error {
		if at := p.replica.committedSeq(); at < written {
			return fmt.Errorf("it has applied entry %d of %d", at, written)
		}
		return nil
	})
	p.failOver()
	talk(t, p.primary).Expect([2]string{"DEBUG RELOAD", "+OK"}) // through a snapshot's file
	contains("JSON.GET k", "[3,4]")
	contains("JSON.STRLEN large text", fmt.Sprint(":", 2<<20))
}
