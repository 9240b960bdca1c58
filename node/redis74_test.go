package node

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/internal/test/testenv"
	"github.com/redoubtdb/redoubt/node/command/commandtest"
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

// options are the keywords in an argument, or in all arguments of a command.
func (d document) options() (words []string) {
	if word := d["token"].Text; word != "" {
		words = append(words, word)
	}
	for _, a := range d["arguments"].Elems {
		words = append(words, documentOf(a).options()...)
	}
	return words
}

// example makes the shortest arguments that have an option.
func (d document) example(option string) (words []string) {
	if word := d["token"].Text; word != "" {
		words = append(words, word)
	}
	switch d["type"].Text {
	case "key":
		return append(words, "k")
	case "string", "integer", "double", "unix-time", "pattern":
		return append(words, "1")
	}
	for i, v := range d["arguments"].Elems {
		a := documentOf(v)
		needed := !slices.ContainsFunc(a["flags"].Elems, func(f commandtest.Value) bool { return f.Text == "optional" })
		if d["type"].Text == "oneof" {
			needed = i == 0 && (d["token"].Text == option || !slices.Contains(d.options(), option))
		}
		if needed || slices.Contains(a.options(), option) {
			words = append(words, a.example(option)...)
			if d["type"].Text == "oneof" {
				break
			}
		}
	}
	return words
}

// keyOfGroup makes the key of examples, so that commands get as far as their options.
var keyOfGroup = map[string]string{
	"string": "SET k 1", "bitmap": "SET k 1", "hash": "HSET k 1 1", "list": "RPUSH k 1", "generic": "RPUSH k 1", "set": "SADD k 1",
	"sorted-set": "ZADD k 1 1", "geo": "GEOADD k 1 1 1", "stream": "XGROUP CREATE k 1 0 MKSTREAM",
}

// notTried are commands whose options no example shows, each with its reason.
var notTried = map[string]string{
	"client|reply": "it is not answered",
}

// otherRows are commands of which COMMAND INFO says something else, each with its reason.
var otherRows = map[string]string{
	"wait": "not in @blocking, so that users with -@blocking keep it", "waitaof": "as WAIT",
	"hexpire": "not denyoom, as in Redis 8", "hexpireat": "as HEXPIRE", "hpexpire": "as HEXPIRE", "hpexpireat": "as HEXPIRE",
	"httl": "its output is nondeterministic, as Redis 8 says", "hpttl": "as HTTL",
}

// TestAllOfTheVersionIsThere: every command of the Redis that a node says it is has the same row here, and each
// of its options is taken, or refused in the same words. What is refused as a whole has its reason in refusal.
func TestAllOfTheVersionIsThere(t *testing.T) {
	t.Parallel()
	snapshots, _ := snapshotProgram(t, "") // for BGSAVE
	theirs, ours := testenv.Redis74.Start(t).Addr, startNode(t, func(cfg *Config) { cfg.Snapshots = snapshots }).Addr()
	// Examples change connections and end them, so each has its own.
	ask := func(addr, setup string, request ...string) commandtest.Value {
		c := commandtest.Dial(t, addr)
		defer c.Close()
		if setup != "" {
			c.Do("EVAL", "redis.call('FLUSHALL') redis.call('"+strings.ReplaceAll(setup, " ", "','")+"')", "0")
		}
		return replyOf(t, c, request...)
	}
	if got := documentOf(ask(theirs, "", "HELLO"))["version"].Text; minorVersion(got) != minorVersion(RedisVersion) {
		t.Fatalf("a node says %s and is compared with %s", RedisVersion, got)
	}
	documents, tried := documentsOf(t, theirs), 0
	for _, name := range slices.Sorted(maps.Keys(documents)) {
		if Table().Find([]byte(name)) == nil {
			t.Errorf("there is no %s", name)
			continue
		}
		row := func(addr string) string { return fmt.Sprint(ask(addr, "", "COMMAND", "INFO", name).Elems[0].Elems[:9]) }
		if got, want := row(ours), row(theirs); (got == want) != (otherRows[name] == "") {
			t.Errorf("%s\n got %s\nwant %s", name, got, want)
		}
		if refusal(name) != "" || notTried[name] != "" {
			continue
		}
		d := documents[name]
		for _, option := range d.options() {
			request, setup := append(strings.Split(name, "|"), d.example(option)...), keyOfGroup[d["group"].Text]
			got, want := ask(ours, setup, request...), ask(theirs, setup, request...)
			if want.Text == "ERR syntax error" || got.Type != want.Type || want.Type == '-' && got.Text != want.Text {
				t.Errorf("%q\n got %c%s\nwant %c%s", request, got.Type, got.Text, want.Type, want.Text)
			}
			tried++
		}
	}
	if tried < 300 {
		t.Errorf("only %d options were tried", tried)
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
	for deadline := time.Now().Add(time.Minute); c.Get("CLIENT KILL MAXAGE 1") == ":0"; time.Sleep(50 * time.Millisecond) {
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
