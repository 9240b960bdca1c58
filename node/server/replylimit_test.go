package server

import (
	"fmt"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
)

// lastReply sends requests that are separated by semicolons, and returns the reply to the last one.
func lastReply(c *commandtest.Talker, requests string) (reply string) {
	for request := range strings.SplitSeq(requests, ";") {
		reply = c.Get(request)
	}
	return reply
}

func wantPrefix(t *testing.T, got, want string) {
	t.Helper()
	if !strings.HasPrefix(got, want) {
		t.Fatalf("got %.200q, want %q", got, want)
	}
}

// defaultShare gives a server without clients the memory for which maxmemory-clients defaults to so many bytes.
func (s *served) defaultShare(bytes int64) {
	s.settings.Memory = 10 * bytes
	s.settings.ClientShare.Store(bytes)
}

func TestAcceptedValuesCanBeRead(t *testing.T) {
	test := func(t *testing.T, s *served, addr string) {
		s.defaultShare(8 << 20)
		value := strings.Repeat("v", 7<<20)
		wantPrefix(t, string(commandtest.Dial(t, addr).Do("SET", "k", value)), "+OK")
		c := commandtest.Talk(t, addr)
		for _, tooLarge := range []string{"MGET k k", "MULTI;GET k;GET k;EXEC"} {
			wantPrefix(t, lastReply(c, tooLarge), "-ERR the reply exceeds the 9437184 bytes that maxmemory-clients allows")
		}
		c.Get(`EVAL "for i = 1, 7*1024 do redis.call('RPUSH', 'l', string.rep('v', 1024)) end" 0`)
		for _, requests := range []string{"GET k", "GET k", "GETDEL k", "MULTI;LRANGE l 0 -1;DEL l;EXEC"} {
			if got := lastReply(c, requests); strings.Count(got, "v") != len(value) {
				t.Fatalf("%s: %d bytes, %.200q", requests, len(got), got)
			}
		}
		wantPrefix(t, c.Get("DBSIZE"), ":0")
		s.awaitTrue("the replies to be released", func() bool { return s.memory.Replies() == 0 })
	}
	s := serve(t)
	test(t, s, s.addr)
	eachRelay(t, func(t *testing.T, s *relayed) { test(t, s.served, s.port) })
}

func TestWriteWithTooLargeAReplyChangesNothing(t *testing.T) {
	const fill = `EVAL "local v = string.rep('v', 2200000) for _, c in ipairs{{'SET','k',v}, {'RPUSH','l',v}, {'RPUSH','second','a',v,'b'},` +
		`{'HSET','h','f',v,'g',v:sub(1,800000)}, {'SADD','s',v}, {'ZADD','z',1,v}, {'XADD','x',1,'f',v}, {'XGROUP','CREATE','x','g',0},` +
		`{'XGROUP','CREATE','x','read',0}, {'XREADGROUP','GROUP','read','c','STREAMS','x','>'}, {'JSON.SET','j','$',cjson.encode{v}}}` +
		` do redis.call(unpack(c)) end for i = 1, 2200 do redis.call('RPUSH', 'many', v:sub(1, 1000)) end" 0`
	for setting, limit := range map[string]func(*Settings){
		"maxmemory-clients":          func(s *Settings) { s.ClientShare.Store(4 << 20) },
		"client-output-buffer-limit": func(s *Settings) { s.Output.Store(&OutputLimits{ClassNormal: {Hard: 2 << 20}}) },
	} {
		t.Run(setting, func(t *testing.T) {
			s := serve(t)
			c := talk(t, s)
			wantPrefix(t, c.Get(fill), "$-1")
			limit(s.settings)
			state := func() string {
				s.engine.Lock()
				defer s.engine.Unlock()
				return fmt.Sprint(s.engine.Keyspace().Digest(), s.engine.Executed())
			}
			before := state()
			for _, requests := range []string{
				"GETDEL k", "GETSET k v", "SET k v GET", "GETEX k EX 1000", "LPOP l", "RPOP many 2200", "BLPOP none l 0", "LMPOP 1 l LEFT",
				"LMOVE l to LEFT LEFT", "HGETDEL h FIELDS 1 f", "HGETEX h EX 1000 FIELDS 3 g g g", "SPOP s", "SPOP s 5", "ZPOPMIN z",
				"BZPOPMAX z 0", "ZMPOP 1 z MIN", "XREADGROUP GROUP g c COUNT 1 NOACK STREAMS x >", "XCLAIM x read d 0 1", "XAUTOCLAIM x read d 0 0",
				"JSON.ARRPOP j", `EVAL "return redis.call('GETDEL', 'k')" 0`,
				"MULTI;LRANGE many 0 -1;DEL many;EXEC", "MULTI;DUMP k;DEL k;EXEC", "MULTI;LPOP second;LPOP second;EXEC",
				"MULTI;RENAME k new;GETDEL new;EXEC", "MULTI;SETRANGE new 2200000 x;GET new;EXEC", "SELECT 1;MULTI;SELECT 0;GETDEL k;EXEC",
			} {
				if got := lastReply(c, requests); !strings.Contains(got, setting) || !strings.Contains(got, "rolled back") {
					t.Fatalf("%s: %.200q", requests, got)
				}
			}
			if state() != before {
				t.Error("the data or the log has changed")
			}
			waiting := talk(t, s)
			waiting.Block("BLPOP q 0")
			lastReply(c, "SELECT 0;RENAME l q")
			wantPrefix(t, waiting.Reply(), "-ERR the reply exceeds")
			wantPrefix(t, c.Get("LLEN q"), ":1")
		})
	}
}
