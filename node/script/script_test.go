package script

import (
	"errors"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/internal/resp"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// fakeHost answers every command with its name, or with what a test says.
type fakeHost struct {
	reply string
	pause func() error
}

func (h *fakeHost) Call(_ int, args [][]byte) []byte {
	if h.reply != "" {
		return []byte(h.reply)
	}
	return []byte("+" + string(args[0]) + "\r\n")
}
func (h *fakeHost) Allowed([][]byte) (allowed, known bool) { return true, true }
func (h *fakeHost) Log(int, string)                        {}
func (*fakeHost) OverLimit()                               {}

func (h *fakeHost) Pause() error {
	if h.pause == nil {
		return nil
	}
	return h.pause()
}

const (
	testMemory = 32 << 20
	// mostAllocated is twice what the most wasteful script in TestBounds allocates before it fails.
	mostAllocated = 128 * testMemory
)

func run(t *testing.T, in *Interpreter, h Host, source string) string {
	t.Helper()
	s, err := Compile(source)
	if err != nil {
		return "-" + err.Error()
	}
	out := &resp.Writer{Proto: 2}
	in.Run(h, s, nil, nil, out)
	return string(out.B)
}

// What a script holds and makes is bounded: each of these would take the process's memory, or its
// stack, or for ever. They end with an error after bounded work, counted in allocated bytes, and the heap has
// not grown by much more than the limit.
func TestBounds(t *testing.T) {
	testenv.Extended(t)
	const memory, stack = "not enough memory", "stack overflow"
	for name, c := range map[string]struct{ source, want string }{
		"rep":                {`return #("x"):rep(1e10)`, memory},
		"rep, many":          {`local t = {} for i = 1, 1e9 do t[i] = ("x"):rep(1e6) end`, memory},
		"concat":             {`local s = ("x"):rep(1000) while true do s = s .. s end`, memory},
		"concat of many":     {`local s = ("x"):rep(3e6) return #(s..s..s..s..s..s..s..s..s..s..s..s..s..s..s)`, memory},
		"table.concat":       {`local t, s = {}, ("x"):rep(1e6) for i = 1, 1000 do t[i] = s end return #table.concat(t)`, memory},
		"array":              {`local t = {} while true do t[#t + 1] = #t end`, memory},
		"map":                {`local t, i = {}, 0 while true do i = i + 1 t["k" .. i] = i end`, memory},
		"tables":             {`local t = {} while true do t = {t} end`, memory},
		"closures":           {`local f while true do local g = f f = function() return g end end`, memory},
		"held by upvalues":   {`local t = {} for i = 1, 1e9 do coroutine.wrap(function() local big, small = ("x"):rep(1e6), 1 t[i] = function() return small end coroutine.yield() end)() end`, memory},
		"held by iterators":  {`local t = {} for i = 1, 1e9 do t[i] = ("x"):rep(1e6):gmatch("x") end`, memory},
		"held by chunks":     {`local t = {} for i = 1, 1e9 do t[i] = loadstring("return '" .. ("x"):rep(1e5) .. "'") or error("not enough memory") end`, memory},
		"held by buffers":    {`local s = ("x"):rep(2e6) local function f() return (s .. "y"):gsub("y", f) end f()`, memory},
		"wide recursion":     {`local function f(...) return 1 + f(1, ...) end f()`, memory},
		"handler recursion":  {`local function f() f() end return select(2, xpcall(f, f))`, "error in error handling"},
		"gsub":               {`return #("x"):rep(1e5):gsub("x", ("y"):rep(1e5))`, memory},
		"format":             {`local s = ("x"):rep(1e7) return #string.format("%s%s%s%s%s", s, s, s, s, s)`, memory},
		"held by a part":     {`local t = {} for i = 1, 5e5 do t[i] = (("x"):rep(3000) .. i):sub(1, 70) end return #t[1]`, memory},
		"cjson.encode":       {`local t, s = {}, ("x"):rep(1e6) for i = 1, 1000 do t[i] = s end return #cjson.encode(t)`, memory},
		"cjson.decode":       {`return #cjson.decode("[" .. ("{},"):rep(1e6) .. "{}]")`, memory},
		"cmsgpack.pack":      {`local t, s = {}, ("x"):rep(1e6) for i = 1, 1000 do t[i] = s end return #cmsgpack.pack(t)`, memory},
		"cmsgpack.unpack":    {`return #cmsgpack.unpack("\221\0\15\66\64" .. ("\128"):rep(1e6))`, memory},
		"struct.pack":        {`local s = ("x"):rep(1e7) return #struct.pack("c0c0c0c0c0", s, s, s, s, s)`, memory},
		"coroutines":         {`local t = {} while true do local c = coroutine.create(function() coroutine.yield() end) coroutine.resume(c) t[#t + 1] = c end`, memory},
		"caught":             {`while true do pcall(function() local t = {} while true do t[#t + 1] = {} end end) error("caught") end`, "caught"},
		"reply":              {`local s = ("x"):rep(1e6) local t = {} for i = 1, 1000 do t[i] = s end return t`, memory},
		"endless reply":      {`local t = {} t[1] = t t[2] = t return t`, memory},
		"recursion":          {`local function f() return f() + 1 end return f()`, stack},
		"recursion by pcall": {`local function f() return pcall(f) end f() return "ended"`, "ended"},
		"recursion by meta":  {`local t = setmetatable({}, {__index = function(t, k) return t[k .. "x"] end}) return t.x`, stack},
		"recursion by sort":  {`local function f() table.sort({1, 2}, f) end f()`, stack},
		"nested coroutines":  {`local function f() return coroutine.wrap(f)() end f()`, stack},
		"nested gsub":        {`local function f() return (("x"):gsub("x", f)) end f()`, stack},
		"nested JSON":        {`cjson.decode_max_depth(1e9) return cjson.decode(("["):rep(1e6))`, "too many nested"},
		"nested table":       {`cjson.encode_max_depth(1e9) local t = {} for i = 1, 1e5 do t = {t} end return cjson.encode(t)`, "excessive nesting"},
		"nested MessagePack": {`return cmsgpack.unpack(("\145"):rep(1e6))`, "too many"},
		"nested pattern":     {`return ("x"):rep(1e6):find(("x?"):rep(1e5))`, "too complex"},
		"nested source":      {`return loadstring("return " .. ("("):rep(1e5) .. "1" .. (")"):rep(1e5)) and 1 or "refused"`, ""},
		"nested operators":   {`return select(2, loadstring("return " .. ("not "):rep(1e5) .. "1"))`, "too many syntax levels"},
		"nested source 2":    {`return select(2, loadstring("return " .. ("-"):rep(1):rep(1) .. ("{"):rep(1e5) .. ("}"):rep(1e5)))`, "too many syntax levels"},
		"constants":          {`local t = {} for i = 1, 1e5 do t[i] = i end return #loadstring("return {" .. table.concat(t, ",") .. "}")()`, ":100000"},
		"unpack":             {`return unpack({}, 1, 1e9)`, "too many results"},
		"string.byte":        {`return ("x"):rep(1e6):byte(1, -1)`, "too long"},
		"dump":               {`return loadstring(string.dump(function() end))()`, "attempt to call a nil value"},
		"bytecode":           {`return tostring(loadstring("\27Lua\81\0"))`, "nil"},
	} {
		t.Run(name, func(t *testing.T) {
			in, peak := New(testMemory), watchHeap()
			got := run(t, in, &fakeHost{}, c.source)
			if most := peak(); most > 8*testMemory {
				t.Errorf("the heap has grown by %d MB", most>>20)
			}
			if !strings.Contains(strings.ToLower(got), c.want) {
				t.Errorf("%.200q, want %q", got, c.want)
			}
			if allocated := in.vm.Allocated(); allocated > mostAllocated {
				t.Errorf("it allocated %d MB", allocated>>20)
			}
		})
	}
}

// watchHeap returns a function that tells by how much the heap has grown at the most since.
func watchHeap() func() int64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	before, most := int64(m.HeapAlloc), int64(0)
	stop, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		tick := time.NewTicker(5 * time.Millisecond)
		defer tick.Stop()
		for {
			var m runtime.MemStats
			runtime.ReadMemStats(&m)
			most = max(most, int64(m.HeapAlloc)-before)
			select {
			case <-tick.C:
			case <-stop:
				return
			}
		}
	}()
	return func() int64 { close(stop); <-stopped; return most }
}

// A script that holds little may make a lot.
func TestGarbageIsFree(t *testing.T) {
	in := New(testMemory)
	for source, want := range map[string]string{
		`local n = 0 for i = 1, 200 do n = n + #("x"):rep(1e6) end return n`:                 ":200000000\r\n",
		`local s = ("x"):rep(1e6) local t = {} for i = 1, 1000 do t[i] = s end return #t`:    ":1000\r\n",
		`local t = {} for i = 1, 1000 do t[i] = {} t[i][2000000] = 1 end return #t`:          ":1000\r\n",
		`local t for i = 1, 300000 do t = {i, {i}} end return t[1]`:                          ":300000\r\n",
		`local t = {} for i = 1, 200000 do t[i] = i end return #t`:                           ":200000\r\n",
		`local n = 0 for i = 1, 100 do n = n + #cjson.encode({("x"):rep(1e6)}) end return n`: ":100000400\r\n",
	} {
		if got := run(t, in, &fakeHost{}, source); got != want {
			t.Errorf("%s: %.200q, want %q", source, got, want)
		}
	}
}

// The host stops a script whatever it is at, and whatever it catches.
func TestStop(t *testing.T) {
	for _, source := range []string{
		`while true do end`,
		`while true do pcall(function() while true do end end) end`,
		`local function f() while true do xpcall(f, f) end end f()`,
		`coroutine.wrap(function() while true do end end)()`,
		`while true do coroutine.resume(coroutine.create(function() while true do end end)) end`,
		`return ("x"):rep(5000):find(("x*"):rep(30) .. "y")`,
		`return ("x"):rep(1e5):find("(.-)(.-)(.-)(.-)y")`,
		`repeat local t = {3, 1, 2} table.sort(t, function(a, b) while true do end end) until false`,
		`while true do redis.call("x") end`,
		`repeat until false`,
		`for i = 1, 0, 0 do end for i = 1, 1e99 do end`,
		`for _ in function() return 1 end do end`,
		`local function f() return f() end f()`,
		`table.insert({1}, -2^31, 1)`,
		`return ("x"):rep(1e6):gsub(".-y", "")`,
		`load(function() while true do end end)`,
		`local s = ("x"):rep(1e7) local t = s .. "" while s == t do end`,
	} {
		const stopAt = 20
		asked := 0
		h := &fakeHost{pause: func() error {
			if asked++; asked >= stopAt {
				return errors.New("enough")
			}
			return nil
		}}
		s, err := Compile(source)
		if err != nil {
			t.Fatal(err)
		}
		in, out := New(testMemory), &resp.Writer{}
		if r := in.Run(h, s, nil, nil, out); r.Stopped == nil || !strings.HasPrefix(string(out.B), "-ERR enough script: ") {
			t.Errorf("%s: %q, %v", source, out.B, r.Stopped)
		}
		if asked != stopAt {
			t.Errorf("%s: after the stop it asked the host %d times", source, asked-stopAt)
		}
		if got := run(t, in, &fakeHost{}, "return coroutine.wrap(function() return 1 end)()"); got != ":1\r\n" {
			t.Errorf("%s: the next script answers %q", source, got)
		}
	}
}

// Nothing that a script sets is there for the next one.
func TestNothingIsLeft(t *testing.T) {
	in := New(testMemory)
	for _, source := range []string{
		`KEYS[1] = "x" ARGV.y = 1 cjson.encode_max_depth(5) redis.setresp(3)`,
		`getmetatable("").__index.left = 1`, `string.left = 1`, `_G.left = 1`, `left = 1`, `cjson.null.left = 1`,
		`rawset(string, "left", 1)`, `setmetatable(string, {})`, `table.insert(string, 1)`, `table.sort(string)`, `table.remove(string)`,
		`local f = coroutine.wrap(function() left = 1 end) f()`,
		`loadstring("left = 1")()`,
	} {
		run(t, in, &fakeHost{}, source)
	}
	got := run(t, in, &fakeHost{}, `return {#KEYS, ARGV.y or "none", cjson.encode_max_depth(), tostring(string.left), tostring(rawget(_G, "left")), tostring(("").left)}`)
	if want := "*6\r\n:0\r\n$4\r\nnone\r\n:1000\r\n$3\r\nnil\r\n$3\r\nnil\r\n$3\r\nnil\r\n"; got != want {
		t.Errorf("%q, want %q", got, want)
	}
}

// A panic of the host is no error that a script could catch.
func TestHostPanics(t *testing.T) {
	defer func() {
		if r := recover(); r != "broken" {
			t.Errorf("recovered %v", r)
		}
	}()
	run(t, New(testMemory), &panicking{}, `while true do pcall(redis.call, "x") end`)
}

type panicking struct{ fakeHost }

func (*panicking) Call(int, [][]byte) []byte { panic("broken") }

// What redis-server 7.0, which other tests compare with, does not do yet.
func TestLaterThanRedis70(t *testing.T) {
	in := New(testMemory)
	for source, want := range map[string]string{
		`return redis.REDIS_VERSION`:     "$5\r\n7.4.0\r\n",
		`return redis.REDIS_VERSION_NUM`: ":459776\r\n",
		`return server == redis and server.SERVER_NAME .. " " .. server.VALKEY_VERSION .. " " .. server.VALKEY_VERSION_NUM`: "$20\r\nredoubt 8.0.0 524288\r\n",
		`error({})`: "-ERR unknown error script: ",
		`cjson.decode_array_with_array_mt(true) return cjson.encode(cjson.decode('{"a":[]}'))`: "$8\r\n{\"a\":[]}\r\n",
		`return cjson.encode(cjson.decode('{"a":[]}'))`:                                        "$8\r\n{\"a\":{}}\r\n",
		`redis.set_repl()`: "-ERR redis.set_repl() requires one argument. script: ",
		`math.randomseed(1) return {math.random(100), math.random(100)}`: "*2\r\n:5\r\n:46\r\n",
	} {
		if got := run(t, in, &fakeHost{}, source); !strings.HasPrefix(got, want) {
			t.Errorf("%s: %q, want %q", source, got, want)
		}
	}
}

// FuzzUnpack feeds the readers of cmsgpack, struct and cjson anything: they return or raise an error.
func FuzzUnpack(f *testing.F) {
	for _, s := range []string{"\x93\x01\xa1x\xc3", "\xdd\xff\xff\xff\xff\x01", "\xdb\xff\xff\xff\xff", "\x81\xc0\x01", "\xcb\x00", "<i4>I8 !8 b c0s", "{\"a\":[1,null,\"\\ud83d\\ude00\"]}"} {
		f.Add(s, "i4c0sBdf!4x", 1)
	}
	s, err := Compile(`local all = {cmsgpack.unpack, cmsgpack.unpack_one, cjson.decode}
		for _, read in ipairs(all) do
			local ok, v = pcall(read, ARGV[1])
			if ok then pcall(cjson.encode, v) pcall(cmsgpack.pack, v) end
		end
		pcall(cmsgpack.unpack_limit, ARGV[1], tonumber(ARGV[3]), 1)
		pcall(struct.unpack, ARGV[2], ARGV[1], tonumber(ARGV[3]))
		pcall(struct.pack, ARGV[2], 1, ARGV[1], 2, ARGV[1], 3)
		pcall(struct.size, ARGV[2])
		pcall(string.find, ARGV[1], ARGV[2])
		pcall(string.format, ARGV[2], 1, ARGV[1], 2)
		pcall(loadstring, ARGV[1])
		return 1`)
	if err != nil {
		f.Fatal(err)
	}
	in := New(testMemory)
	f.Fuzz(func(t *testing.T, data, format string, n int) {
		out := &resp.Writer{}
		in.Run(&fakeHost{}, s, nil, [][]byte{[]byte(data), []byte(format), []byte(strconv.Itoa(n))}, out)
		if string(out.B) != ":1\r\n" {
			t.Errorf("%q", out.B)
		}
	})
}
