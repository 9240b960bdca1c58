package node

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/internal/buildinfo"
	"github.com/redoubtdb/redoubt/test/testenv"
)

func replyOf(t *testing.T, c *commandtest.Client, args ...string) commandtest.Value {
	t.Helper()
	v, err := commandtest.Parse(c.Do(args...))
	if err != nil {
		t.Fatal(err)
	}
	return v
}

// document is a map in the reply to COMMAND DOCS: about a command, or one of its arguments.
type document map[string]commandtest.Value

func documentOf(v commandtest.Value) document {
	d := document{}
	for pair := range slices.Chunk(v.Elems, 2) {
		d[pair[0].Text] = pair[1]
	}
	return d
}

// documentsOf are those of all commands and subcommands of a server, by full name.
func documentsOf(t *testing.T, addr string) map[string]document {
	all := map[string]document{}
	var add func(commandtest.Value)
	add = func(commands commandtest.Value) {
		for name, v := range documentOf(commands) {
			all[strings.ToLower(name)] = documentOf(v)
			add(documentOf(v)["subcommands"])
		}
	}
	add(replyOf(t, commandtest.Dial(t, addr), "COMMAND", "DOCS"))
	return all
}

// otherRows are commands of which COMMAND INFO says something else, each with its reason.
var otherRows = map[string]string{
	"wait": "not in @blocking, so that users with -@blocking keep it", "waitaof": "as WAIT",
	"hexpire": "not denyoom, as in Redis 8", "hexpireat": "as HEXPIRE", "hpexpire": "as HEXPIRE", "hpexpireat": "as HEXPIRE",
	"httl": "its output is nondeterministic, as Redis 8 says", "hpttl": "as HTTL",
	"xreadgroup": "it changes the group, so its keys need write access",
}

// TestAllOfTheVersionIsThere: every command of the Redis that a node says it is has the same row here.
func TestAllOfTheVersionIsThere(t *testing.T) {
	t.Parallel()
	addr := testenv.Redis74.Start(t).Addr
	theirs, ours := commandtest.Dial(t, addr), commandtest.Dial(t, startNode(t, nil).Addr())
	if got := documentOf(replyOf(t, theirs, "HELLO"))["version"].Text; minorVersion(got) != minorVersion(buildinfo.RedisVersion) {
		t.Fatalf("a node says %s and is compared with %s", buildinfo.RedisVersion, got)
	}
	for _, name := range slices.Sorted(maps.Keys(documentsOf(t, addr))) {
		if Table().Find([]byte(name)) == nil {
			t.Errorf("there is no %s", name)
			continue
		}
		row := func(c *commandtest.Client) string {
			return fmt.Sprint(replyOf(t, c, "COMMAND", "INFO", name).Elems[0].Elems[:9])
		}
		if got, want := row(ours), row(theirs); (got == want) != (otherRows[name] == "") {
			t.Errorf("%s\n got %s\nwant %s", name, got, want)
		}
	}
}

func TestRepliesEqualRedis74(t *testing.T) {
	t.Parallel()
	both := &bothServers{t, commandtest.Dial(t, startNode(t, nil).Addr()), commandtest.Dial(t, testenv.Redis74.Start(t).Addr)}
	for _, age := range []string{"0", "-1", "x", "100000", "9223372036854775807"} {
		both.same("CLIENT", "KILL", "MAXAGE", age, "SKIPME", "no")
	}
	for _, script := range []string{
		"local t = {} for name in pairs(os) do t[#t+1] = name end return t",
		"local began = os.clock() while os.clock() - began < 0.001 do end return 1",
		"os.clock = nil",
		"return os",
		"return #redis.call('waitaof', 0, 0, 0)",
		"return {math.floor(redis.REDIS_VERSION_NUM / 256), redis.REDIS_VERSION:sub(1, 4)}",
	} {
		both.same("EVAL", script, "0")
	}
	both.same("FUNCTION", "LOAD", "#!lua name=a\nos.clock()")
	both.same("FUNCTION", "LOAD", "#!lua name=a\nredis.register_function('f', function() return type(os.clock()) end)")
	both.same("FCALL", "f", "0")
}

func TestClientsOfRedis74(t *testing.T) {
	t.Parallel()
	n := startNode(t, nil)
	c, other := talk(t, n), talk(t, n)
	counts := func(want string) {
		t.Helper()
		f := infoFields(c.Get("INFO clients"))["Clients"]
		if got := f["pubsub_clients"] + " " + f["watching_clients"] + " " + f["total_watched_keys"]; got != want {
			t.Errorf("listeners, watchers and their keys are %s, not %s", got, want)
		}
	}
	c.Get("WATCH a b")
	other.Get("WATCH b c")
	other.Get("SUBSCRIBE news")
	counts("1 2 3")
	other.Get("RESET")
	counts("0 1 2")
	if got := c.Get("CLIENT INFO"); !strings.Contains(got, " multi=-1 watch=2 ") {
		t.Error(got)
	}
	for deadline := time.Now().Add(testenv.Patience); c.Get("CLIENT KILL MAXAGE 1") == ":0"; time.Sleep(50 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal("the other client never gets too old")
		}
	}
}

func TestLastEntryIsWaitedFor(t *testing.T) {
	t.Parallel()
	n := startNode(t, nil)
	waits, c := talk(t, n), talk(t, n)
	c.Get("XADD s MAXLEN 0 1 a gone")
	waits.Block("XREAD BLOCK 0 STREAMS s +")
	c.Get("XADD s 2 a new")
	if got := waits.Reply(); got != "[[s [[2-0 [a new]]]]]" {
		t.Error(got)
	}
}
