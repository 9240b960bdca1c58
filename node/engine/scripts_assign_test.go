package engine_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// statementScripts are scripts, one per line, with statements that the interpreter's compiler gets wrong
// unless they are rewritten.
const statementScripts = `
	local a, b = 48, 18 for _ = 1, 3 do a, b = b, a % b end return a
	local tokens, last, now = 5, 100, 160 last, tokens = now, tokens + (now - last) return {tokens, last}
	local lo, hi = 9, 3 if lo > hi then lo, hi = hi, lo end return {lo, hi}
	local names, name = {} for i, job in ipairs({{user = {name = 'ann'}}, {}}) do name = job.user and job.user.name names[i] = tostring(name) end return names
	local function key(id) id = 'user:' .. id return id end return key('7')
	local function pick(id, key) local n = 10 if not key then key = 'q:' .. id end return {key, n} end return pick('7')
	local o = {} function o:name() local n = 1 self = 'o' .. n return {self, n} end return o:name()
	local a, b = 1, 2 a, a = b, 3 return a
	local t, i = {1, 2, 3}, 1 i, t[i] = i + 1, 20 t[i], i = 30, i + 1 return {i, t}
	local list = {v = 1, next = {v = 2, next = {v = 3}}} local prev for _ = 1, 3 do list.next, prev, list = prev, list, list.next end return {prev.v, prev.next.v, prev.next.next.v}
	local log = {} local function f(x) log[#log + 1] = x return x end local t = {} t[f(1)], t[f(2)] = f(3), f(4), f(5) return {log, t}
	local log = {} local t = setmetatable({}, {__newindex = function(_, k, v) log[#log + 1] = k .. v end}) t.a, t.b, t.c = 1, 2, 3 return log
	local fs, x = {} for i = 1, 2 do x, fs[i] = i, function() return i + x end end return {fs[1](), fs[2]()}
	local a, b = 1, 2 local f = coroutine.wrap(function() a, b = b, coroutine.yield() end) f() f(7) return {a, b}
	local n, done = 0 repeat local m = n n, done = m + 1, m > 1 until done and m return n
	local f = function() return 1 end local f = function() return f end return type(f()) .. tostring(f() == f)
	local function f(n) return n > 0 and n + f(n - 1) or 0 end return f(4)
	local function f() return 7, 8 end local t = {1, x = f()} return {#t, t.x}
	local a, t = 1 a, t.x = 2, 3
	local a a, undeclared = 1, 2
	local n = 0 for i = 1, ARGV[1] or '3' do n = n + 1 end return n
	local t = {} for i = ARGV[1], '0x8', ' 2 ' do t[#t + 1] = type(i) .. i end return t
	local t = {} for i = '3', 1, '-1' do t[#t + 1] = i end return t
	local function f() return '2', 9 end local n = 0 for i = 1, f() do n = n + i end return n
	local function f(...) local n = 0 for i = 1, ... do n = n + i end return n end return f('2', 9)
	local i, n = '2', 0 for i = i, i .. 0 do n = n + i end return {i, n}
	for i = 'x', 2 do end
	for i = 1, 'x' do end
	for i = 1, 2, '' do end
	for i = 1, ARGV[9] do end
	for i = 1, {} do end
	local a, b, c, n = 1, 2, 3, 0 a, b, c = c, a, b for k, v in next, {5, 6} do n = n + v end return n
	local function f() return {5, 6}, 1 end local n = 0 for k in next, f() do n = n + k end return n
	local a, b, c = 1, 2, 3 a, b, c = c, a, b for k in function(s, v) a, b = s, v end do end return {tostring(a), tostring(b)}
`

// assignmentScripts returns a script for each assignment of some values to some targets, where a, b and c
// are local variables, parameters or upvalues.
func assignmentScripts() (scripts []string) {
	values := []string{"a", "b", "c", "nil", "7", "t.x", "a + b", "-c", "not a", "a < b", "a .. b", "'s' .. c", "{a, c}",
		"two(c)", "(two(c))", "none()", "...", "(...)", "t.no and a", "t.no or c", "t.x and c", "no and a", "b and a or c",
		"(t.x or b) and c", "t.no and t.no.x or a .. c", "a > b or two(c)"}
	var statements []string
	for i, v := range values {
		for _, target := range []string{"a", "c", "t.x", "t[a]"} {
			statements = append(statements, target+" = "+v, target+" = "+v+", two(a)")
		}
		for j, targets := range []string{"a, b", "c, a", "a, t.x", "t.x, c", "t[a], a", "a, t[a]", "t[a], t[b]", "a, t.x, c", "t.y, b, t[b], a"} {
			other := values[(i+3*j+1)%len(values)]
			statements = append(statements, targets+" = "+v, targets+" = b, "+v, targets+" = "+v+", "+other+", a")
		}
	}
	const (
		helpers = `local function two(x) return x, 'second' end local function none() end
			local function show(v) return type(v) == 'table' and '{' .. show(v[1]) .. show(v[2]) .. '}' or tostring(v) end
			local function all(...) local r = {} for i = 1, select('#', ...) do r[i] = show((select(i, ...))) end return r end `
		others = "local t, no, last = {10, 20, x = 30}, false, 'last' "
		result = " return all(a, b, c, t, t.x, t.y, no, last) "
	)
	for _, s := range statements {
		scripts = append(scripts,
			fmt.Sprint(helpers, "local function f(...) local a, b, c = 1, 2, 3 ", others, s, result, "end return f(4, 5)"),
			fmt.Sprint(helpers, "local function f(a, b, c, ...) ", others, s, result, "end return f(1, 2, 3, 4, 5)"),
			fmt.Sprint(helpers, "local a, b, c = 1, 2, 3 ", others, "local function f(...) ", s, " end f(4, 5)", result))
	}
	return scripts
}

func TestAssignmentsEqualRedis(t *testing.T) {
	redis := commandtest.Dial(t, testenv.StartRedis(t).Addr)
	_, _, s := primary()
	for _, source := range append(strings.Split(strings.TrimSpace(statementScripts), "\n"), assignmentScripts()...) {
		args := []string{"EVAL", source, "0", "3"}
		got, want := ask(t, s, args...), string(redis.Do(args...))
		if comparable(got) != comparable(want) || strings.Contains(want, "Error compiling") {
			t.Errorf("%s\n got  %.300q\n want %.300q", source, got, want)
		}
	}
}
