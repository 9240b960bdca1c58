package engine_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/node/engine/enginetest"
)

// timed is an engine with TIME, which a node brings, its log, and a client.
func timed() (*engine.Engine, *enginetest.Log, *engine.Session) {
	e := engine.New(engine.Config{Table: command.NewTable(command.Data(), engine.Rows(), []*command.Command{{
		Name: "time", Arity: 1, Flags: command.Loading | command.Stale | command.Fast, Handler: func(x *command.Ctx) {
			now := engine.Time(x)
			x.Out.Array(2)
			x.Out.BulkInt(now.Unix())
			x.Out.BulkInt(int64(now.Nanosecond() / 1000))
		},
	}})})
	return e, enginetest.Lead(e), client(e)
}

// eval is the reply to a script without declared keys.
func eval(t *testing.T, s *engine.Session, source string, args ...string) string {
	t.Helper()
	return strings.TrimSpace(strings.ReplaceAll(ask(t, s, append([]string{"EVAL", source, "0"}, args...)...), "\r\n", " "))
}

// loadScripts logs scripts, which their first use would do otherwise. It returns the seq of the next entry.
func loadScripts(t *testing.T, log *enginetest.Log, s *engine.Session, sources ...string) (next uint64) {
	t.Helper()
	for _, source := range sources {
		ask(t, s, "SCRIPT", "LOAD", source)
	}
	return log.Committed() + 1
}

// What a script changes is one unit of the log, also inside of a transaction.
func TestScriptIsOneUnit(t *testing.T) {
	_, log, c := primary()
	const alone = `redis.call("SET", "a", 1) redis.call("SET", "b", 2) return redis.call("GET", "a")`
	const inMulti = `redis.call("SET", "d", 4) redis.call("SELECT", 5) redis.call("SET", "e", 5)`
	from := loadScripts(t, log, c, alone, inMulti)
	if got := eval(t, c, alone); got != "$1 1" {
		t.Errorf("%q", got)
	}
	ask(t, c, "MULTI")
	ask(t, c, "SET", "c", "3")
	ask(t, c, "EVAL", inMulti, "0")
	ask(t, c, "SET", "f", "6")
	ask(t, c, "EXEC")
	if got := strings.Join(log.Units(from), " | "); got != "SET a 1; SET b 2 | SET c 3; SET d 4; SET e 5; SET f 6" {
		t.Errorf("the log has %q", got)
	}
	expect(t, c, "EXISTS e", ":0", "SELECT 5", "+OK", "EXISTS e", ":1")
}

// A script that has begun to write is not done by half because the log takes no more: it had
// found room for what comes, or does not begin.
func TestScriptIsDoneWhole(t *testing.T) {
	var log *enginetest.Log
	full := errors.New("LOGFULL no room")
	e := engine.New(engine.Config{Table: command.NewTable(command.Data(), engine.Rows(), []*command.Command{
		{Name: "fill", Arity: 1, Handler: func(x *command.Ctx) { log.Refuse(full); x.Out.OK() }},
	})})
	log = enginetest.Lead(e)
	c := client(e)
	const both = `redis.call("INCR", "a") redis.call("INCR", "b")`
	log.RefuseBeyond(8, full)
	if got := eval(t, c, both); !strings.HasPrefix(got, "-LOGFULL no room") || len(log.Units(0)) != 0 {
		t.Errorf("%q without room for all of it, and the log has %q", got, log.Units(0))
	}
	log.Refuse(nil)
	const filling = `redis.call("INCR", "a") redis.call("FILL") redis.call("INCR", "b")`
	from := loadScripts(t, log, c, filling)
	got := eval(t, c, filling)
	if units := log.Units(from); len(units) != 1 || units[0] != "INCR a; INCR b" {
		t.Errorf("%q when the log is full after the first write, and the log has %q", got, units)
	}
}

// What would wait for a key answers at once, as since Redis 7.2.
func TestScriptsDoNotWait(t *testing.T) {
	_, _, c := primary()
	for source, want := range map[string]string{
		`return redis.call("BLPOP", "l", 0)`:                               "$-1",
		`redis.call("RPUSH", "l", "x") return redis.call("BRPOP", "l", 0)`: "*2 $1 l $1 x",
		`return redis.call("BLMOVE", "l", "m", "LEFT", "LEFT", 0)`:         "$-1",
		`return redis.call("BZPOPMIN", "z", 0)`:                            "$-1",
		`return redis.call("XREAD", "BLOCK", 0, "STREAMS", "x", "$")`:      "$-1",
	} {
		if got := eval(t, c, source); got != want {
			t.Errorf("%s: %q, want %q", source, got, want)
		}
	}
}

// A script's reply waits for the commit of every key that it has read, declared or not.
func TestScriptRepliesWait(t *testing.T) {
	e, log, c := primary()
	loadScripts(t, log, c, `return redis.call("GET", "other")`, `return redis.call("GET", "k")`)
	log.Hold()
	replies := make(chan string, 2)
	go func() {
		b, _ := c.Do(t.Context(), "SET", "k", "v")
		replies <- string(b)
	}()
	waiting := func(n int) {
		for e.Commits.Waiting() < n {
			time.Sleep(time.Millisecond)
		}
	}
	waiting(1)
	if got := eval(t, client(e), `return redis.call("GET", "other")`); got != "$-1" {
		t.Errorf("a read of nothing that waits: %q", got)
	}
	go func() {
		b, _ := client(e).Do(t.Context(), "EVAL", `return redis.call("GET", "k")`, "0")
		replies <- string(b)
	}()
	waiting(2)
	if len(replies) > 0 {
		t.Fatalf("answered before the commit: %q", <-replies)
	}
	log.Release()
	if a, b := <-replies, <-replies; a+b != "+OK\r\n$1\r\nv\r\n" && b+a != "+OK\r\n$1\r\nv\r\n" {
		t.Errorf("%q, %q", a, b)
	}
}

// A script may go by time and chance. Replicas, and a node that loads the log, have what it has
// decided.
func TestScriptsGoByTimeAndChance(t *testing.T) {
	e, log, c := timed()
	for range 50 {
		got := eval(t, c, `
			local now = redis.call("TIME")
			local key = "k" .. math.random(20)
			if tonumber(now[2]) % 2 == 0 then redis.call("SET", key, now[1] .. now[2], "EX", 100) else redis.call("DEL", key) end
			redis.call("SADD", "s", now[2], math.random())
			redis.call("SREM", "s", redis.call("SRANDMEMBER", "s"))
			redis.call("SPOP", "s")
			redis.call("XADD", "x", "*", "at", now[2])
			return redis.call("INCRBYFLOAT", "f", math.random())`)
		if got[0] != '$' {
			t.Fatal(got)
		}
	}
	for _, name := range []string{"a replica", "a node that loads the log"} {
		other := engine.New(engine.Config{})
		if err := log.Follow(other); err != nil {
			t.Fatal(err)
		}
		if got, want := other.Keyspace().Digest(), e.Keyspace().Digest(); got != want {
			t.Errorf("%s has other data", name)
		}
	}
}

// Known scripts are those of the node, since it began.
func TestScriptCache(t *testing.T) {
	const sha = "e0e1f9fabfc9d4800c877a703b823ac0578ff8db" // of "return 1"
	e, _, c := primary()
	expect(t, c, "EVALSHA "+sha+" 0", "-NOSCRIPT No matching script. Please use EVAL.")
	if got := ask(t, c, "SCRIPT", "LOAD", "return 1"); got != "$40\r\n"+sha+"\r\n" {
		t.Errorf("%q", got)
	}
	expect(t, c, "EVALSHA "+sha+" 0", ":1", "EVALSHA "+strings.ToUpper(sha)+" 0", ":1", "SCRIPT EXISTS "+sha+" x", "*2 :1 :0",
		"SCRIPT FLUSH maybe", "-ERR SCRIPT FLUSH only support SYNC|ASYNC option", "SCRIPT FLUSH", "+OK", "SCRIPT EXISTS "+sha, "*1 :0")
	eval(t, c, "return 1")
	expect(t, client(e), "EVALSHA_RO "+sha+" 0", ":1")
	_, _, anew := primary()
	expect(t, anew, "EVALSHA "+sha+" 0", "-NOSCRIPT No matching script. Please use EVAL.")
	// What was not used for longest makes way.
	long := "--" + strings.Repeat("x", 5<<20)
	for _, n := range []string{"1", "2", "3"} {
		eval(t, c, "return "+n+long)
		expect(t, c, "EVALSHA "+sha+" 0", ":1")
	}
	if got := eval(t, c, "return 4"+long); got != ":4" {
		t.Errorf("%.100q", got)
	}
	if known := e.View().Scripts; known.Known > 4 || known.Source > 16<<20 {
		t.Errorf("%+v", known)
	}
	expect(t, c, "EVALSHA "+sha+" 0", ":1")
}

// A script may do what its user may, and ACL LOG tells of what it may not.
func TestScriptPermissions(t *testing.T) {
	e, _, c := primary()
	expect(t, c, "ACL SETUSER u on >p ~mine:* +@all -set", "+OK")
	u := client(e)
	expect(t, u, "AUTH u p", "+OK")
	for source, want := range map[string]string{
		`return redis.call("SET", "mine:a", 1)`:       "-ERR ACL failure in script: User u has no permissions to run the 'set' command script: ",
		`return redis.call("GET", "other")`:           "-ERR ACL failure in script: No permissions to access a key script: ",
		`return redis.call("INCR", "mine:a")`:         ":1",
		`return redis.acl_check_cmd("SET", "x")`:      "$-1",
		`return redis.acl_check_cmd("nosuch")`:        "-ERR Invalid command passed to redis.acl_check_cmd()",
		`return redis.acl_check_cmd("GET", "x")`:      "$-1",
		`return redis.acl_check_cmd("GET", "mine:x")`: ":1",
	} {
		if got := eval(t, u, source); !strings.HasPrefix(got, want) {
			t.Errorf("%s: %q, want %q", source, got, want)
		}
	}
	if got := do(t, c, "ACL LOG"); !strings.Contains(got, "$7 context $3 lua") || !strings.Contains(got, "$5 other") {
		t.Errorf("ACL LOG: %s", got)
	}
	expect(t, c, "ACL SETUSER u -eval", "+OK", "EVAL return 0", "$-1")
	if got := eval(t, u, "return 1"); got != "-NOPERM User u has no permissions to run the 'eval' command" {
		t.Errorf("%q", got)
	}
}

// What a script declares of itself in its first line is held against it.
func TestScriptFlags(t *testing.T) {
	e, _, c := primary()
	set := `redis.call("SET", "k", "v")`
	for _, step := range []struct{ source, want string }{
		{"#!lua flags=no-writes\n" + set, "-ERR Write commands are not allowed from read-only scripts. script: "},
		{"#!lua flags=no-writes\nreturn redis.call('GET', 'k')", "$-1"},
		{"#!lua\n" + set, "$-1"},
		{"#!lua name=x\nreturn 1", "-ERR Unknown lua shebang option: name=x"},
		{"#!lua flags=x\nreturn 1", "-ERR Unexpected flag in script shebang: x"},
		{"#!python\nreturn 1", "-ERR Unexpected engine in script shebang: #!python"},
		{"#!lua", "-ERR Invalid script shebang"},
		{"#!lua flags=no-writes,allow-oom,allow-stale,no-cluster,allow-cross-slot-keys\n\nerror('x')", "-ERR user_script:3: x script: "},
	} {
		if got := eval(t, c, step.source); !strings.HasPrefix(got, step.want) {
			t.Errorf("%q: %q, want %q", step.source, got, step.want)
		}
	}
	if got := ask(t, c, "EVAL_RO", "#!lua\nreturn 1", "0"); got != "-ERR Can not execute a script with write flag using *_ro command.\r\n" {
		t.Errorf("%q", got)
	}
	if got := ask(t, c, "EVAL_RO", set, "0"); !strings.HasPrefix(got, "-ERR Write commands are not allowed from read-only scripts.") {
		t.Errorf("%q", got)
	}
	e.Limits.Memory.Store(1)
	for _, step := range []struct{ source, want string }{
		{set, "-OOM command not allowed when used memory > 'maxmemory'. script: "},
		{"redis.call('DEL', 'x') " + set, "$-1"}, // it has begun to write
		{"#!lua\nreturn 1", "-OOM command not allowed when used memory > 'maxmemory'."},
		{"#!lua flags=allow-oom\n" + set, "$-1"},
		{"#!lua flags=no-writes\nreturn 1", ":1"},
	} {
		if got := eval(t, c, step.source); !strings.HasPrefix(got, step.want) {
			t.Errorf("beyond maxmemory, %q: %q, want %q", step.source, got, step.want)
		}
	}
}

// On a replica a script reads, for who may.
func TestScriptsOnReplicas(t *testing.T) {
	_, log, c := primary()
	ask(t, c, "SET", "k", "v")
	replica := engine.New(engine.Config{})
	if err := log.Follow(replica); err != nil {
		t.Fatal(err)
	}
	replica.Ready()
	r := client(replica)
	if got := eval(t, r, "return 1"); !strings.HasPrefix(got, "-READONLY You can't read against a replica unless") {
		t.Errorf("%q", got)
	}
	expect(t, r, "READONLY", "+OK")
	for source, want := range map[string]string{
		`return redis.call("GET", "k")`:    "$1 v",
		`return redis.call("SET", "k", 1)`: "-READONLY You can't write against a read only replica. script: ",
		"#!lua\nreturn 1":                  "-READONLY You can't write against a read only replica.",
	} {
		if got := eval(t, r, source); !strings.HasPrefix(got, want) {
			t.Errorf("%s: %q, want %q", source, got, want)
		}
	}
	// One that takes long does not keep the log waiting.
	*replica.ScriptBusyAfter() = 1
	done := begin(t, r, `while true do end`)
	untilBusy(t, replica, done)
	ask(t, c, "SET", "k", "new")
	if err := log.Follow(replica); err != nil {
		t.Fatal(err)
	}
	if got := <-done; !strings.Contains(got, engine.ErrInterrupted.Error()) {
		t.Errorf("%q", got)
	}
	expect(t, r, "GET k", "$3 new")
}

// begin runs a script and returns where its reply, or error, will be.
func begin(t *testing.T, s *engine.Session, source string) <-chan string {
	done := make(chan string, 1)
	go func() {
		b, err := s.Do(t.Context(), "EVAL", source, "0")
		if err != nil {
			b = []byte(err.Error())
		}
		done <- string(b)
	}()
	return done
}

const busy = "-BUSY Redis is busy running a script. You can only call SCRIPT KILL or SHUTDOWN NOSAVE."

// untilBusy waits until others are refused.
func untilBusy(t *testing.T, e *engine.Engine, done <-chan string) {
	t.Helper()
	for do(t, client(e), "PING") != busy {
		if len(done) > 0 {
			t.Fatalf("the script has ended: %s", <-done)
		}
		time.Sleep(time.Millisecond)
	}
}

// While a slow script is under way others are told so, and SCRIPT KILL ends it.
func TestSlowScript(t *testing.T) {
	e, log, c := primary()
	*e.ScriptBusyAfter() = 1
	expect(t, c, "SCRIPT KILL", "-NOTBUSY No scripts in execution right now.")
	const endless = `while true do pcall(redis.call, "GET", "k") end`
	from := loadScripts(t, log, c, endless)
	done := begin(t, client(e), endless)
	untilBusy(t, e, done)
	expect(t, c, "SET k v", busy, "MULTI", "+OK", "SET k v", busy, "EXEC", "-EXECABORT Transaction discarded because of: "+busy[1:],
		"HELLO 9", "-NOPROTO unsupported protocol version", "SELECT 1", busy, "SCRIPT KILL", "+OK")
	if got := <-done; !strings.HasPrefix(got, "-ERR Script killed by user with SCRIPT KILL... script: ") {
		t.Errorf("%q", got)
	}
	expect(t, c, "SET k v", "+OK", "GET k", "$1 v", "SCRIPT KILL", "-NOTBUSY No scripts in execution right now.")
	if got := log.Units(from); len(got) != 1 {
		t.Errorf("the log has %q", got)
	}
}

// A slow script that ends by itself has its effects in the log, and nobody's in between.
func TestSlowScriptEnds(t *testing.T) {
	e, log, c := timed()
	*e.ScriptBusyAfter() = 1
	const slow = `
		redis.call("SET", "a", 1)
		local began = os.clock()
		repeat until os.clock() - began > 0.05
		redis.call("SET", "b", redis.call("GET", "a"))
		return "done"`
	from := loadScripts(t, log, c, slow)
	done := begin(t, client(e), slow)
	untilBusy(t, e, done)
	expect(t, c, "SET a 2", busy)
	e.Lock() // as whoever changes the role or the data does
	if keys := e.Keyspace().DB(0).Len(); keys != 2 {
		t.Errorf("the engine was locked in the middle of a script: %d keys", keys)
	}
	e.Unlock()
	if got := <-done; got != "$4\r\ndone\r\n" {
		t.Errorf("%q", got)
	}
	expect(t, c, "MGET a b", "*2 $1 1 $1 1")
	if got := strings.Join(log.Units(from), " | "); got != "SET a 1; SET b 1" {
		t.Errorf("the log has %q", got)
	}
}

// A change of the node's role does not wait for a script, and the node keeps its data. A script that has written
// is not repeated on the next primary.
func TestRoleChangesDuringScript(t *testing.T) {
	for source, affinity := range map[string]engine.Affinity{
		`while true do end`: engine.ThisNode,
		`redis.call("SET", "k", "dirty") while true do end`: engine.ThePrimary,
	} {
		e, log, s := primary()
		*e.ScriptBusyAfter() = 1
		s.SetAffinity(affinity)
		ask(t, s, "SET", "k", "v")
		done := begin(t, s, source)
		untilBusy(t, e, done)
		e.Interrupt()
		e.Unlock()
		if got := <-done; !strings.Contains(got, engine.ErrInterrupted.Error()) {
			t.Errorf("%s: %q", source, got)
		}
		expect(t, s, "GET k", "$1 v")
		if clean, units := log.StepDown(), log.Units(0); !clean || len(units) != 1 {
			t.Errorf("%s: data kept: %v; the log has %q", source, clean, units)
		}
	}
}
