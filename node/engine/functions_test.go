package engine_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/data/rdb"
	"github.com/redoubtdb/redoubt/internal/resp"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/node/engine/enginetest"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// withFunctions is a primary whose shard is at the level of functions.
func withFunctions() (*engine.Engine, *enginetest.Log, *engine.Session) {
	e, log, c := primary()
	return e, log, c
}

// libraryOf is the source of a library with one function.
func libraryOf(name, function, body string) string {
	return "#!lua name=" + name + "\nredis.register_function('" + function + "', function(keys, args) " + body + " end)"
}

func load(t *testing.T, c *engine.Session, code string) {
	t.Helper()
	if got := ask(t, c, "FUNCTION", "LOAD", "REPLACE", code); got[0] != '$' {
		t.Fatalf("%s: %q", code, got)
	}
}

// Libraries are data: whoever has the log has them, and a digest of the data tells of them.
func TestLibrariesAreLogged(t *testing.T) {
	e, log, c := withFunctions()
	load(t, c, libraryOf("a", "f", "return 'first'"))
	load(t, c, libraryOf("b", "g", "return 1"))
	follower := engine.New(engine.Config{})
	follower.Ready()
	r := client(follower)
	follow := func(steps ...string) {
		t.Helper()
		if err := log.Follow(follower); err != nil {
			t.Fatal(err)
		}
		expect(t, r, steps...)
		if follower.Keyspace().Digest() != e.Keyspace().Digest() {
			t.Error("the replica has other data")
		}
	}
	expect(t, r, "READONLY", "+OK")
	follow("FCALL_RO f 0", "-READONLY You can't write against a read only replica.", "FCALL f 0", "-READONLY You can't write against a read only replica.")
	load(t, c, "#!lua name=a\nredis.register_function{function_name='f', flags={'no-writes'}, callback=function() return 'second' end}")
	follow("FCALL_RO f 0", "$6 second", "FCALL f 0", "$6 second", "FUNCTION DELETE a", "-READONLY You can't write against a read only replica.")
	dump := ask(t, c, "FUNCTION", "DUMP")
	dump = strings.TrimSuffix(dump[strings.Index(dump, "\r\n")+2:], "\r\n")
	expect(t, c, "FUNCTION DELETE a", "+OK", "FLUSHALL", "+OK")
	follow("FCALL f 0", "-ERR Function not found", "FUNCTION STATS", "*4 $14 running_script $-1 $7 engines *2 $3 LUA *4 $15 libraries_count :1 $15 functions_count :1")
	if got := ask(t, c, "FUNCTION", "RESTORE", dump, "FLUSH"); got != "+OK\r\n" {
		t.Fatal(got)
	}
	follow("FCALL f 0", "$6 second")
	expect(t, c, "FUNCTION FLUSH", "+OK", "FUNCTION FLUSH", "+OK")
	follow("FUNCTION LIST", "*0")
	if n := len(log.Units(0)); n != 6 {
		t.Errorf("%d units, want one for each change: %q", n, log.Units(0))
	}
}

// That a function is not there is a read, too: the replica may only be behind.
func TestReplicaDeniesNoFunction(t *testing.T) {
	replica := engine.New(engine.Config{})
	replica.Ready()
	r := client(replica)
	for _, call := range []string{"FCALL", "FCALL_RO"} {
		if got := ask(t, r, call, "f", "0"); !strings.HasPrefix(got, "-READONLY") {
			t.Errorf("%s: %q", call, got)
		}
	}
	expect(t, r, "READONLY", "+OK", "FCALL f 0", "-ERR Function not found")
}

// Older nodes refuse a dump by its version, so that of a later server is logged as one of Redis 7.0.
func TestLaterDumpOfLibrariesIsLoggedForAll(t *testing.T) {
	_, log, c := withFunctions()
	bulk := func(reply string) string { return reply[strings.Index(reply, "\r\n")+2 : len(reply)-2] }
	dumpOf := func(build testenv.RedisBuild) string {
		server := commandtest.Dial(t, build.Start(t).Addr)
		server.Do("FUNCTION", "LOAD", libraryOf("a", "f", "return 1"))
		return bulk(string(server.Do("FUNCTION", "DUMP")))
	}
	if got := ask(t, c, "FUNCTION", "RESTORE", dumpOf(testenv.Redis8)); got != "+OK\r\n" {
		t.Fatal(got)
	}
	if got, want := log.Units(0), "FUNCTION RESTORE "+dumpOf(testenv.RedisDebian); len(got) != 1 || got[0] != want {
		t.Errorf("the log has %q, want %q", got, want)
	}
}

// Whoever sees a library sees it for good: replies wait for its commit.
func TestLibraryRepliesWait(t *testing.T) {
	e, log, c := withFunctions()
	log.Hold()
	replies := make(chan string, 4)
	request := func(args ...string) {
		n := e.Commits.Waiting()
		go func() {
			b, _ := client(e).Do(t.Context(), args...)
			replies <- string(b)
		}()
		for e.Commits.Waiting() == n {
			if len(replies) > 0 {
				t.Fatalf("%q was answered before the commit: %q", args, <-replies)
			}
			time.Sleep(time.Millisecond)
		}
	}
	request("FUNCTION", "LOAD", libraryOf("a", "f", "return 1"))
	request("FCALL", "f", "0")
	request("FUNCTION", "LIST")
	request("FUNCTION", "DUMP")
	expect(t, c, "GET k", "$-1")
	log.Release()
	for range cap(replies) {
		<-replies
	}
}

// While a slow function is under way others are told so, and FUNCTION KILL ends it.
func TestSlowFunction(t *testing.T) {
	e, _, c := withFunctions()
	*e.ScriptBusyAfter() = 1
	load(t, c, libraryOf("a", "f", "while true do end")+" local n = 0 redis.register_function('g', function() n = n + 1 return n end)")
	load(t, c, libraryOf("b", "h", "return 'h'"))
	expect(t, c, "FCALL g 0", ":1", "FCALL g 0", ":2", "FUNCTION KILL", "-NOTBUSY No scripts in execution right now.")
	done := make(chan string, 1)
	go func() {
		b, _ := client(e).Do(t.Context(), "FCALL", "f", "1", "key")
		done <- string(b)
	}()
	const busy = "-BUSY Redis is busy running a script. You can only call FUNCTION KILL or SHUTDOWN NOSAVE."
	for do(t, c, "PING") != busy {
		if len(done) > 0 {
			t.Fatalf("the function has ended: %s", <-done)
		}
		time.Sleep(time.Millisecond)
	}
	if got := do(t, c, "FUNCTION STATS"); !strings.HasPrefix(got, "*4 $14 running_script *6 $4 name $1 f $7 command *4 $5 FCALL $1 f $1 1 $3 key $11 duration_ms :") {
		t.Error(got)
	}
	expect(t, c, "FCALL h 0", busy, "SCRIPT KILL", busy, "FUNCTION KILL", "+OK")
	if got := <-done; !strings.HasPrefix(got, "-ERR Script killed by user with SCRIPT KILL... script: f, on @user_function:") {
		t.Errorf("%q", got)
	}
	expect(t, c, "FCALL h 0", "$1 h", "FCALL g 0", ":1")
	script := begin(t, client(e), "while true do end")
	untilBusy(t, e, script)
	expect(t, c, "FUNCTION STATS", strings.Replace(busy, "FUNCTION", "SCRIPT", 1), "FUNCTION KILL", strings.Replace(busy, "FUNCTION", "SCRIPT", 1), "SCRIPT KILL", "+OK")
	<-script
}

// What comes in takes no longer than that, and leaves those that are there alone.
func TestLibraryThatDoesNotEnd(t *testing.T) {
	_, _, c := withFunctions()
	load(t, c, libraryOf("a", "f", "return 1"))
	if got := ask(t, c, "FUNCTION", "LOAD", "REPLACE", "#!lua name=a\nwhile true do end"); got != "-ERR Error registering functions: ERR FUNCTION LOAD timeout\r\n" {
		t.Errorf("%q", got)
	}
	expect(t, c, "FCALL f 0", ":1")
}

// Libraries count for maxmemory, and what they keep from call to call is bounded.
func TestLibraryMemory(t *testing.T) {
	e, _, c := withFunctions()
	e.Limits.Script.Store(16 << 20)
	before := e.Keyspace().MemoryUsed()
	code := libraryOf("a", "f", "return 1") + strings.Repeat(" ", 1<<20)
	load(t, c, code)
	if grown := e.Keyspace().MemoryUsed() - before; grown < int64(len(code)) {
		t.Errorf("a library of %d bytes takes %d", len(code), grown)
	}
	e.Limits.Memory.Store(e.Keyspace().MemoryUsed() - 1)
	expect(t, c, "FUNCTION LOAD x", "-OOM command not allowed when used memory > 'maxmemory'.", "FCALL f 0", "-OOM command not allowed when used memory > 'maxmemory'.",
		"FUNCTION DELETE a", "+OK")
	e.Limits.Memory.Store(0)

	load(t, c, "#!lua name=a\nlocal kept = {} redis.register_function('f', function() kept[#kept + 1] = ('x'):rep(1e5) return #kept end)")
	most := 0
	for range 300 {
		reply := do(t, c, "FCALL f 0")
		if reply[0] != ':' {
			t.Fatal(reply)
		}
		most = max(most, len(reply))
		if reply == ":150" {
			t.Fatal("a library keeps 15 MB, and may keep 2")
		}
	}
	if got := ask(t, c, "FUNCTION", "LOAD", "REPLACE", "#!lua name=a\nlocal kept = {} kept[1] = ('x'):rep(1e9) redis.register_function('f', function() return #kept end)"); !strings.Contains(got, "not enough memory") {
		t.Errorf("%q", got)
	}
}

// A library that the primary accepted may fail to load on another node, or in another version.
func TestLibraryThatFailsToLoad(t *testing.T) {
	ks := keyspace.New(keyspace.Config{})
	failing := map[string]string{
		"raises": "#!lua name=raises\nlocal t t.x = 1",
		"syntax": "#!lua name=syntax\nfunction (",
	}
	for name, code := range failing {
		ks.Libraries().Put(name, code)
	}
	ks.Libraries().Put("good", libraryOf("good", "g", "return 1"))
	e := engine.New(engine.Config{Keyspace: ks})
	if v := e.Publish().Functions; v.Libraries != 3 || v.Functions != 1 {
		t.Errorf("INFO has %+v", v)
	}
	enginetest.Lead(e)
	c := client(e)
	expect(t, c, "SET k v", "+OK", "FCALL g 0", ":1",
		"FUNCTION LIST LIBRARYNAME raises", "*1 *6 $12 library_name $6 raises $6 engine $3 LUA $9 functions *0")
	refusedWith(t, c, "ERR Function not found. Library 'raises' failed to load: Error registering functions: ERR user_function:2: attempt to index", "FCALL f 0", "FCALL_RO f 0")
	refusedWith(t, c, "Library 'syntax' failed to load: Error compiling function", "FCALL f 0")
	if got := ask(t, c, "FUNCTION", "LIST", "WITHCODE"); !strings.Contains(got, failing["syntax"]) {
		t.Errorf("FUNCTION LIST WITHCODE: %q", got)
	}
	dump, dumped := ask(t, c, "FUNCTION", "DUMP"), map[string]string{}
	err := rdb.RestoreLibraries([]byte(dump[strings.Index(dump, "\r\n")+2:len(dump)-2]), func(name, code string) error {
		dumped[name] = code
		return nil
	})
	if err != nil || dumped["raises"] != failing["raises"] || dumped["syntax"] != failing["syntax"] {
		t.Errorf("FUNCTION DUMP has %q: %v", dumped, err)
	}
	load(t, c, libraryOf("raises", "f", "return 2"))
	expect(t, c, "FCALL f 0", ":2", "FUNCTION DELETE syntax", "+OK", "FCALL h 0", "-ERR Function not found")
}

// heldFor returns the seq that the reply to a command waits for, and the reply.
func heldFor(t *testing.T, e *engine.Engine, s *engine.Session, args ...string) (uint64, string) {
	t.Helper()
	request, out := make([][]byte, len(args)), &resp.Writer{}
	for i, a := range args {
		request[i] = []byte(a)
	}
	e.Lock()
	defer e.Unlock()
	batch := e.Begin(time.Now())
	defer batch.End(s)
	ran, err := e.Run(s, out, request)
	if err != nil {
		t.Fatal(err)
	}
	return ran.Seq, string(out.B)
}

// An error or a command that changes nothing also reports state, which a failover may take back.
func TestLibraryNoOpsAndErrorsWait(t *testing.T) {
	_, _, other := withFunctions()
	load(t, other, libraryOf("b", "g", "return 1"))
	dump := ask(t, other, "FUNCTION", "DUMP")
	dump = dump[strings.Index(dump, "\r\n")+2 : len(dump)-2]
	loadB, deleteA := []string{"FUNCTION", "LOAD", libraryOf("b", "g", "return 1")}, []string{"FUNCTION", "DELETE", "a"}
	for _, c := range []struct {
		uncommitted, request []string
		want                 string
	}{
		{deleteA, []string{"FUNCTION", "FLUSH"}, "+OK"},
		{deleteA, deleteA, "Library not found"},
		{deleteA, []string{"FCALL", "f", "0"}, "Function not found"},
		{deleteA, []string{"FCALL_RO", "f", "0"}, "Function not found"},
		{deleteA, []string{"FUNCTION", "STATS"}, ":0"},
		{loadB, loadB, "Library 'b' already exists"},
		{loadB, []string{"FUNCTION", "LOAD", libraryOf("c", "g", "return 1")}, "Function g already exists"},
		{loadB, []string{"FUNCTION", "RESTORE", dump}, "Library b already exists"},
		{loadB, []string{"FCALL", "g", "0"}, "LOGFULL"}, // refused for the flags of the function
	} {
		e, log, s := withFunctions()
		load(t, s, libraryOf("a", "f", "return 1"))
		log.Hold()
		change, _ := heldFor(t, e, s, c.uncommitted...)
		if c.want == "LOGFULL" {
			log.Refuse(errors.New(c.want))
		}
		if seq, reply := heldFor(t, e, client(e), c.request...); seq < change || change <= log.Committed() || !strings.Contains(reply, c.want) {
			t.Errorf("%.40q: %q waits for entry %d, want %q after entry %d", c.request, reply, seq, c.want, change)
		}
	}
}
