package engine_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// equalFunctions are requests, one after the other, that redis-server answers as an engine must. "|" is a line's end in
// them, and a line that begins with "load" is FUNCTION LOAD with the rest as the library.
const equalFunctions = `
	function list
	function stats
	function dump
	fcall f 0
	function kill
	function delete lib
	function flush
	function nosuch
	function
	function load
	function load x y
	load return 1
	load #!lua
	load #!lua name=lib
	load #!lua|return 1
	load #! name=lib|return 1
	load #!js name=lib|return 1
	load #!lua name=lib foo=bar|return 1
	load #!lua name=lib name=lib2|return 1
	load #!lua name=a-b|return 1
	load #!lua name=|return 1
	load #!lua name="lib|return 1
	load #!lua name=lib|return 1
	load #!lua name=lib|x = 1
	load #!lua name=lib||return math.random()
	load #!lua name=lib|return redis.call('ping')
	load #!lua name=lib|return redis.pcall('ping')
	load #!lua name=lib|redis.call('ping')
	load #!lua name=lib|local call = redis.call
	load #!lua name=lib|local function f() return redis.call('ping') end f()
	load #!lua name=lib|local function f() redis.pcall('ping') end f()
	load #!lua name=lib|return redis.setresp(3)
	load #!lua name=lib|return redis.set_repl(redis.REPL_NONE)
	load #!lua name=lib|local mt = getmetatable(_G)
	load #!lua name=lib|redis.math.random()
	load #!lua name=lib|redis.foo = 1
	load #!lua name=lib|error('x')
	load #!lua name=lib|local a = nil; a.b = 1
	load #!lua name=lib|if
	load #!lua name=lib|redis.register_function()
	load #!lua name=lib|redis.register_function('f')
	load #!lua name=lib|redis.register_function('f', function() end, {}, 'd')
	load #!lua name=lib|redis.register_function(nil, function() end)
	load #!lua name=lib|redis.register_function('f', 'x')
	load #!lua name=lib|redis.register_function('', function() end)
	load #!lua name=lib|redis.register_function('a b', function() end)
	load #!lua name=lib|redis.register_function('f', function() end) redis.register_function('f', function() end)
	load #!lua name=lib|redis.register_function{callback=function() end}
	load #!lua name=lib|redis.register_function{function_name='f'}
	load #!lua name=lib|redis.register_function{function_name=function() end}
	load #!lua name=lib|redis.register_function{function_name='f', callback=1}
	load #!lua name=lib|redis.register_function{description={}}
	load #!lua name=lib|redis.register_function{flags='x'}
	load #!lua name=lib|redis.register_function{flags={'x'}}
	load #!lua name=lib|redis.register_function{flags={{}}}
	load #!lua name=lib|redis.register_function{x=1}
	load #!lua name=lib|redis.register_function{1}
	load #!lua name=lib|redis.register_function{{}}
	function list
	load #!lua name=lib|redis.register_function('f', function(keys, args) return {keys, args} end)
	load #!lua name=lib|redis.register_function('g', function() return 1 end)
	load #!LUA NAME='Other'|redis.register_function('g', function() return 1 end)
	load #!lua name=lib2|redis.register_function('F', function() return 1 end)
	function list libraryname LIB
	function list libraryname lib
	function list libraryname li[b]
	function list libraryname l* withcode
	function list libraryname
	function list withcode withcode
	function list libraryname a libraryname b
	function list x
	function stats
	fcall f 0
	fcall F 2 a b c d
	fcall f 1
	fcall f -1
	fcall f x
	fcall f
	fcall_ro f 0
	fcall nosuch x
	function delete LIB
	function delete Other
	fcall g 0
	replace #!lua name=lib|redis.register_function{function_name='f', callback=function() return redis.call('get', 'k') end, flags={'no-writes', 'ALLOW-OOM'}, description='what it does'}
	function list
	fcall_ro f 0
	fcall f 0
	replace #!lua name=lib|redis.register_function{function_name='f', callback=function() return redis.call('set', 'k', 1) end, flags={'no-writes'}}
	fcall f 0
	fcall_ro f 0
	replace #!lua name=lib|redis.register_function{function_name='f', callback=function() return redis.call('set', 'k', 1) end, flags={}}
	fcall f 0
	fcall_ro f 0
	replace #!lua name=lib|redis.register_function{function_name='f', callback=function() end, flags={'allow-cross-slot-keys', 'no-cluster', 'allow-stale', 'allow-oom'}}
	function list
	fcall f 0
	replace #!lua name=lib|local n = 0 redis.register_function('f', function() n = n + 1 return n end)
	fcall f 0
	fcall f 0
	replace #!lua name=lib|redis.register_function(7, function() return KEYS end)
	fcall 7 0
	replace #!lua name=lib||redis.register_function('f', function()| error('x') end)
	fcall f 0
	replace #!lua name=lib|redis.register_function('f', function() error({err='My own'}) end)
	fcall f 0
	replace #!lua name=lib|redis.register_function('f', function() return redis.call('nosuch') end)
	fcall f 0
	replace #!lua name=lib|redis.register_function('f', function() return redis.pcall('nosuch') end)
	fcall f 0
	replace #!lua name=lib|redis.register_function('f', function() x = 1 end)
	fcall f 0
	replace #!lua name=lib|redis.register_function('f', function() return x end)
	fcall f 0
	replace #!lua name=lib|redis.register_function('f', function() redis.register_function('g', function() end) end)
	fcall f 0
	replace #!lua name=lib|local lib = redis lib.register_function('f', function() lib.register_function('g', function() end) end)
	fcall f 0
	replace #!lua name=lib|local lib = redis lib.register_function('f', function() lib.redis = redis end)
	fcall f 0
	replace #!lua name=lib|redis.register_function('f', function() local mt = getmetatable(_G) local g = mt.__index g['redis'] = function() return 1 end end)
	fcall f 0
	replace #!lua name=lib|local v, w = redis.REDIS_VERSION_NUM, redis.LOG_WARNING redis.log(redis.LOG_DEBUG, 'x') redis.register_function('f', function() return {w, v == redis.REDIS_VERSION_NUM} end)
	fcall f 0
	replace #!lua name=lib|local function twice(x) return x * 2 end redis.register_function('f', function(k, a) return twice(a[1]) end) redis.register_function('h', function(k, a) return twice(twice(a[1])) end)
	fcall f 0 21
	fcall h 0 21
	replace #!lua name=lib|redis.register_function('f', function() return {type(redis.breakpoint), type(redis.debug), type(redis.replicate_commands), type(redis.setresp), type(cjson), type(redis.REPL_ALL)} end)
	fcall f 0
	replace #!lua name=lib|redis.register_function('f', function() redis.setresp(3) return {double=1.5} end)
	fcall f 0
	replace #!lua name=lib|redis.register_function('f', function() return {pcall(error, 'x')} end)
	fcall f 0
	replace #!lua name=lib|redis.register_function('f', function() return redis.call('function', 'flush') end)
	fcall f 0
	replace #!lua name=lib|redis.register_function('f', function() return redis.call('fcall', 'f', 0) end)
	fcall f 0
	replace #!lua name=lib2|redis.register_function('F', function() return 1 end)
	function list
	function restore x
	function restore x y
	function restore x y z
	function flush x
	function flush sync y
	flushall
	function stats
	multi
	fcall f 0
	load #!lua name=lib3|redis.register_function('three', function() return 3 end)
	fcall three 0
	function delete lib3
	exec
	function help
	function flush async
	function list
`

// TestFunctionsEqualRedis sends requests to an engine and to redis-server, in both versions of the protocol, and
// compares the replies.
func TestFunctionsEqualRedis(t *testing.T) {
	redis := testenv.StartRedis(t)
	for _, proto := range []string{"2", "3"} {
		_, _, s := withFunctions()
		c := commandtest.Dial(t, redis.Addr)
		c.Do("FLUSHALL")
		c.Do("FUNCTION", "FLUSH")
		c.Do("HELLO", proto)
		ask(t, s, "HELLO", proto)
		compare := func(args ...string) {
			t.Helper()
			got, want := ask(t, s, args...), string(c.Do(args...))
			if comparable(got) != comparable(want) {
				t.Errorf("RESP%s %q\n got  %.600q\n want %.600q", proto, args, got, want)
			}
		}
		for line := range strings.Lines(equalFunctions) {
			line = strings.TrimSpace(line)
			if line == "" {
				continue
			}
			word, rest, _ := strings.Cut(line, " ")
			code := strings.ReplaceAll(rest, "|", "\n")
			switch word {
			case "load":
				compare("FUNCTION", "LOAD", code)
			case "replace":
				compare("FUNCTION", "LOAD", "REPLACE", code)
			default:
				compare(strings.Fields(line)...)
			}
		}
	}
}

// What one of them dumps the other restores, with the same errors.
func TestFunctionDumpsEqualRedis(t *testing.T) {
	redis := testenv.StartRedis(t)
	_, _, s := withFunctions()
	c := commandtest.Dial(t, redis.Addr)
	both := func(args ...string) string {
		t.Helper()
		got, want := ask(t, s, args...), string(c.Do(args...))
		if comparable(got) != comparable(want) {
			t.Errorf("%.100q\n got  %.600q\n want %.600q", args, got, want)
		}
		return got
	}
	lib := func(name, function, answer string) string {
		return "#!lua name=" + name + "\nredis.register_function('" + function + "', function() return '" + answer + "' end) -- " + strings.Repeat(name, 100)
	}
	bulk := regexp.MustCompile(`(?s)^\$\d+\r\n(.*)\r\n$`)
	for range 2 {
		both("FUNCTION", "FLUSH")
		both("FUNCTION", "LOAD", lib("a", "f", "of a"))
		both("FUNCTION", "LOAD", lib("b", "g", "of b"))
		ours, theirs := bulk.FindStringSubmatch(ask(t, s, "FUNCTION", "DUMP")), bulk.FindStringSubmatch(string(c.Do("FUNCTION", "DUMP")))
		if ours == nil || theirs == nil {
			t.Fatalf("%q, %q", ours, theirs)
		}
		for _, dump := range []string{ours[1], theirs[1]} {
			both("FUNCTION", "DELETE", "b")
			both("FUNCTION", "RESTORE", dump, "APPEND")
			both("FUNCTION", "RESTORE", dump[:len(dump)-1])
			both("FUNCTION", "RESTORE", dump, "nosuch")
			both("FUNCTION", "DELETE", "a")
			both("FUNCTION", "LOAD", lib("c", "F", "of c"))
			both("FUNCTION", "RESTORE", dump, "REPLACE")
			both("FCALL", "f", "0")
			both("FUNCTION", "DELETE", "c")
			both("FUNCTION", "RESTORE", dump, "REPLACE")
			both("FCALL", "f", "0")
			both("FUNCTION", "LOAD", "REPLACE", lib("a", "h", "new"))
			both("FUNCTION", "RESTORE", dump, "FLUSH")
			both("FCALL", "f", "0")
			both("FCALL", "h", "0")
		}
		both("FUNCTION", "FLUSH")
		empty := bulk.FindStringSubmatch(both("FUNCTION", "DUMP"))
		both("FUNCTION", "RESTORE", empty[1])
		value := bulk.FindStringSubmatch(both("SET", "k", "v") + both("DUMP", "k"))
		if value == nil {
			value = bulk.FindStringSubmatch(ask(t, s, "DUMP", "k"))
		}
		both("FUNCTION", "RESTORE", value[1])
	}
}
