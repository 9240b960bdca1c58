package server

import (
	"bytes"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/mem/large"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// withLarge is a request in which each word such as %a stands for a large string.
func withLarge(request string) []string {
	words := strings.Fields(request)
	for i, w := range words {
		if w[0] == '%' {
			words[i] = strings.Repeat(w, large.From/2)
		}
	}
	return words
}

// Replies get their large strings when the whole transaction is over, and show them as they were.
func TestLargeElementsEqualRedis(t *testing.T) {
	n := serve(t)
	ours, theirs := commandtest.Dial(t, n.addr), commandtest.Dial(t, testenv.StartRedis(t).Addr)
	for _, requests := range []string{
		"SET s %a, MULTI, GET s, SETRANGE s 0 x, GETRANGE s 0 1, EXEC",
		"RPUSH l 1 2 3 4 5, MULTI, LSET l 1 %a, LINSERT l BEFORE 4 %b, LRANGE l 0 -1, LSET l 1 x, LREM l 0 %b, EXEC, LRANGE l 0 -1",
		"MULTI, HSET h %a %b, HSCAN h 0, HSET h %a %c, HRANDFIELD h -1 WITHVALUES, HDEL h %a, EXEC",
		"MULTI, SADD t %a, SSCAN t 0, SPOP t, ZADD z 1 %a 2 b, COPY z y, ZINCRBY z 5 %a, ZPOPMAX z, ZPOPMIN y, EXEC",
		"XADD x 1 f v, XADD x 1 f %a, XADD x 2 %a, XADD x 2 f %a g, MULTI, XADD x 2 f %a g 7, XADD x 3 f v, XREVRANGE x + -, XDEL x 2, EXEC",
		"RESTORE r 0 %a, EXISTS r",
	} {
		for request := range strings.SplitSeq(requests, ", ") {
			if got, want := ours.Do(withLarge(request)...), theirs.Do(withLarge(request)...); !bytes.Equal(got, want) {
				t.Fatalf("%s of %s: %d bytes, %.80q; want %d, %.80q", request, requests, len(got), got, len(want), want)
			}
		}
	}
	ours.Do("MULTI")
	ours.Do("DUMP", "s")
	ours.Do("SETRANGE", "s", "0", "y")
	dump := bytes.SplitN(ours.Do("EXEC"), []byte("\r\n"), 3)[2]
	theirs.Do("RESTORE", "r", "0", string(dump[:bytes.LastIndex(dump, []byte("\r\n:"))]))
	if got := theirs.Do("GET", "r"); !bytes.Equal(got, theirs.Do("GET", "s")) {
		t.Errorf("the dump has %.20q", got)
	}
	waiting := talk(t, n)
	waiting.Block("BLPOP q 0")
	ours.Do(withLarge("RPUSH q %a")...)
	if got := waiting.Reply(); !strings.Contains(got, withLarge("%a")[0]) {
		t.Errorf("who waited gets %.20q", got)
	}
}

type made struct{}

func (made) MemoryUsed() int64 { return 0 }

// Requests are prepared without the lock, also in transactions and on replicas, but not for who may not run them.
func TestLargeRequestsArePrepared(t *testing.T) {
	var prepared, used atomic.Int64
	var primary atomic.Pointer[served]
	row := func() *command.Command {
		return &command.Command{Name: "heavy", Arity: 2, Flags: command.Write, Reply: command.ReplyShort,
			Prepare: func([][]byte, keyspace.Config) command.Prepared {
				primary.Load().engine.Position() // takes the lock
				prepared.Add(1)
				return made{}
			},
			Handler: func(x *command.Ctx) {
				if large.Detach(x.Args[1]) != nil {
					used.Add(1)
				}
				x.EffectSelf()
				x.Out.OK()
			}}
	}
	n, replica := serve(t, row()), serveReplica(t, row())
	primary.Store(n)
	c := commandtest.Dial(t, n.addr)
	for _, request := range []string{"HEAVY %a", "MULTI", "HEAVY %a", "EXEC", "ACL SETUSER default -heavy", "HEAVY %a"} {
		c.Do(withLarge(request)...)
	}
	if err := n.log.Follow(replica.engine); err != nil || prepared.Load() != 4 || used.Load() != 4 {
		t.Errorf("%d were prepared and %d used, want 4: %v", prepared.Load(), used.Load(), err)
	}
}
