package engine_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// equalScripts are scripts, a line each, that redis-server answers as an engine must. They run one
// after the other, on the same data, with the keys k1 and k2 and the arguments a1, 2 and 3.5.
const equalScripts = `
	return 1
	return 3.99
	return -3.99
	return 'x'
	return true
	return false
	return nil
	return
	return {1, 2, nil, 4}
	return {1, {2, {3, 'x'}}, true, false}
	return {ok='fine'}
	return {err='My error'}
	return {double=3.5}
	return {double=1e100}
	return {map={a=1}}
	return {set={a=true}}
	return {big_number='12345678901234567890'}
	return {big_number='1\r\n2'}
	return {verbatim_string={format='txt', string='hello'}}
	return {verbatim_string={format='txt'}}
	return {ok=1, 5}
	return KEYS
	return ARGV
	return {KEYS[1], ARGV[3], #KEYS, #ARGV}
	return redis.call('set', KEYS[1], ARGV[1])
	return redis.call('get', KEYS[1])
	return redis.call('get', 'nosuch')
	return {redis.call('get', 'nosuch')}
	return type(redis.call('get', 'nosuch'))
	return redis.call('set', KEYS[1], 'x')['ok']
	return redis.call('incr', 'n')
	return redis.call('incr', KEYS[1])
	return redis.pcall('incr', KEYS[1])
	return redis.pcall('incr', KEYS[1])['err']
	local e = redis.pcall('incr', KEYS[1]) return {type(e), e.err, tostring(e.ignore_error_stats_update), tostring(e.source)}
	return {pcall(redis.call, 'incr', KEYS[1])}
	local ok, e = pcall(redis.call, 'incr', KEYS[1]) return {type(e), e}
	return redis.call('nosuch')
	return redis.call('get')
	return redis.call()
	return redis.call('get', {})
	return redis.call('get', nil)
	return redis.call('get', true)
	return redis.pcall()
	return redis.call('config', 'nosuch')
	return redis.call('multi')
	return redis.call('eval', 'return 1', 0)
	return redis.call('auth', 'x')
	return redis.call('set', 'f', 0.1)
	return redis.call('append', 'g', 1e15)
	return redis.call('append', 'g', 12345678901)
	return redis.call('append', 'g', -7)
	return redis.call('get', 'g')
	return redis.call('rpush', KEYS[2], 1, 2, 3)
	return redis.call('lrange', KEYS[2], 0, -1)
	return #redis.call('lrange', KEYS[2], 0, -1)
	return redis.call('hset', 'h', 'a', '1')
	return redis.call('hgetall', 'h')
	redis.setresp(3) return redis.call('hgetall', 'h')
	redis.setresp(3) return redis.call('hgetall', 'h').map.a
	redis.setresp(3) return {redis.call('get', 'nosuch') == nil, true, false}
	redis.setresp(3) redis.call('zadd', 'z', 1.5, 'm') return redis.call('zscore', 'z', 'm')
	redis.setresp(3) return redis.call('zscore', 'z', 'm').double * 2
	redis.setresp(3) redis.call('sadd', 's', 'm') return redis.call('smembers', 's')
	redis.setresp(3) return redis.call('smembers', 's').set.m
	redis.setresp(4)
	redis.setresp()
	return redis.sha1hex('')
	return redis.sha1hex()
	return redis.error_reply('My err')
	return redis.error_reply('-My err')
	return redis.error_reply('single')
	return redis.error_reply('')
	return redis.error_reply(1)
	return redis.status_reply('fine')
	return redis.status_reply(1)
	return redis.log(redis.LOG_DEBUG, 'x')
	return redis.log(redis.LOG_DEBUG)
	return redis.log('x', 'y')
	return redis.log(7, 'y')
	return {redis.LOG_DEBUG, redis.LOG_VERBOSE, redis.LOG_NOTICE, redis.LOG_WARNING}
	return {redis.REPL_ALL, redis.REPL_AOF, redis.REPL_NONE, redis.REPL_REPLICA, redis.REPL_SLAVE}
	redis.set_repl(redis.REPL_ALL)
	redis.set_repl(9)
	return redis.replicate_commands()
	return redis.breakpoint()
	return redis.acl_check_cmd('set', 'x', 1)
	return redis.acl_check_cmd('nosuch')
	return redis.acl_check_cmd()
	return _VERSION
	x = 1
	return x
	return x.y
	redis.foo = 1
	redis.call = nil
	rawset(_G, 'a', 1)
	rawset(redis, 'a', 1)
	setmetatable(_G, {})
	setmetatable(redis, {})
	getmetatable('').__index = 1
	getmetatable(_G).__index = 1
	return getmetatable('').__index == string
	return getmetatable(redis)
	table.insert(redis, 1)
	_G.KEYS = 1
	_G['string'] = nil
	KEYS[3] = 'x' return KEYS
	return _G.redis == redis
	return rawget(_G, 'redis') == redis
	return rawget(_G, 'nosuch')
	error('x')
	error('x', 0)
	error('x', 2)
	error({err='A b'})
	error({err='A'})
	return {pcall(error)}
	return {pcall(error, 'x')}
	return {pcall(error, {err='My err'})}
	return {pcall(function() error('in') end)}
	return {xpcall(function() error('in') end, function(e) return 'h:' .. e end)}
	return {xpcall(function() return 1, 2 end, function(e) return e end)}
	return {pcall(function(...) return ... end, 1, 2, 3)}
	assert(false)
	assert(nil, 'no')
	return {assert(1, 2)}
	return nil .. ''
	return {} .. 'x'
	return 1 .. 2 .. 'x' .. 0.1
	return 1 + nil
	return 'a' + 1
	return '10' + 1
	return '010' + 1
	return ' 0x10 ' * 2
	return 010
	return [[a [[ b]] --[[ [[ ]]
	return {pcall()}
	repeat until -0 return tostring(0)
	return struct.pack('>dd', math.cosh(0/0), math.atan2(0/0, 1))
	return {bit.tobit((-1)^0.5), bit.tobit(tonumber('nan')), bit.tobit(math.log(-1)), bit.tobit(math.acos(2))}
	return cmsgpack.pack(-2^63, 2^63, -2^64)
	return struct.unpack('b', 'abc', -1)
	return struct.unpack('s', 'abc', -1)
	return struct.unpack('', 'abc', -5)
	return cjson.encode({[1700000000000] = 1})
	return {pcall(cjson.encode, {[2147483647] = 1})}
	return select(2, loadstring('f(' .. ('x, '):rep(248) .. '...)'))
	local t = {} for i = 1, 255 do t[i] = i end return {pcall(loadstring('local t = {' .. table.concat(t, ',') .. '} return t.a.b'))}
	local t = {} for i = 1, 256 do t[i] = i end return {pcall(loadstring('local t = {' .. table.concat(t, ',') .. '} return t.a.b'))}
	local t = {} for i = 1, 256 do t[i] = i end return {pcall(loadstring('local t = {' .. table.concat(t, ',') .. '} t:m()'))}
	local t = {} for i = 1, 255 do t[i] = i end return {pcall(loadstring('local t = {' .. table.concat(t, ',') .. '} if not t then t = t + nil end return t.a.b'))}
	local t, seen = {1, 2, 3}, {} table.sort(t, function(a, b) seen[#seen + 1] = a .. b t[2] = t[2] + 5 end) return seen
	return 7 % 3 + -7 % 3
	return 2 ^ 10
	return #1
	return 1 < {}
	return {} < {}
	return 'a' < 'b'
	for i = 1, 'x' do end
	local t = {} t[nil] = 1
	local t = {} t[0/0] = 1
	local t = {} t.x = nil return #t
	local t = {1, 2, 3} t[#t] = nil return #t
	return ('x'):rep(3)
	return ('ab'):rep(0)
	return string.rep()
	return string.rep('x')
	return ('10'):rep('3')
	return ('hello'):sub(2, -2) .. ('hello'):sub(-3) .. ('hello'):sub(10) .. ('hello'):sub(0) .. ('x'):sub(-5, 5)
	return {('hello'):byte(1, -1)}
	return string.char(72, 105)
	return string.char(256)
	return ('Hello'):upper() .. ('Hello'):lower() .. ('Hello'):reverse() .. ('Hello'):len()
	return {('hello world'):find('o w')}
	return {('hello world'):find('l+')}
	return {('hello world'):find('(o)(.)')}
	return {('a.b'):find('.', 1, true)}
	return {('abc'):find('b', -1)}
	return {('abc'):find('', 10)}
	return {('key:123:x'):match('(%a+):(%d+)')}
	return {('  trim  '):match('^%s*(.-)%s*$')}
	return {('x=1, y=2'):gsub('(%w+)=(%w+)', '%2=%1')}
	return {('hello'):gsub('', '-')}
	return {('hello'):gsub('l', {l='L'})}
	return {('hello'):gsub('.', function(c) if c == 'e' then return 'E' end end, 3)}
	return {('abc'):gsub('%w', '%%%0')}
	return {('f(a(b)c)d'):match('%b()')}
	return {('THE (quick) fox'):find('%f[%a]%a+%f[%A]')}
	return {('aXb'):match('()X()')}
	return ('x'):match('(')
	return ('x'):match('[')
	return ('x'):match('%')
	return ('x'):gsub('x', '%2')
	return ('abab'):match('(ab)%1')
	local t = {} for w in ('one two'):gmatch('%a+') do t[#t + 1] = w end return t
	local t = {} for k, v in ('a=1,b=2'):gmatch('(%w)=(%w)') do t[#t + 1] = k .. v end return t
	return string.format('%5.2f|%d|%s|%x|%X|%c|%i|%g|%5s|%-5s|%%|%05d|%+d|%e|%o|%u', 1.234, 5, 'x', 255, 255, 65, 3, 1e20, 'ab', 'cd', 42, 7, 12345.678, 8, 9)
	return string.format('%q', 'a\n"b\\')
	return string.format('%.3s|%10.2s|', 'abcdef', 'xyz')
	return string.format('%g %g %g', 0.1, 100000, 1e6)
	return string.format('%d', 'x')
	return string.format('%s')
	return string.format('%y', 1)
	return string.format('%100d', 1)
	return tostring(1e15) .. ' ' .. tostring(1e14) .. ' ' .. tostring(123456789012345) .. ' ' .. tostring(0.1) .. ' ' .. 1/3 .. ' ' .. tostring(1/0) .. ' ' .. tostring(-1/0)
	return tostring(nil) .. tostring(true) .. tostring('x')
	return {tonumber('0x10'), tonumber('10', 2), tonumber(' 1e2 '), tonumber('z', 36), tonumber('1 2') == nil, tonumber('') == nil, tonumber('08'), tonumber('1_0') == nil}
	return {select('#', 1, nil), select(-1, 1, 2), select(2, 'a', 'b', 'c')}
	return select(0)
	return {unpack({1, 2, 3}, 2)}
	return #{unpack({}, 1, 7990)}
	return unpack({}, 1, 1e8)
	return {type(1), type('x'), type(nil), type({}), type(print), type(cjson.null)}
	return {next({}), next({5})}
	return {rawequal('a', 'a'), rawequal({}, {}), rawget({5}, 1)}
	local t = setmetatable({}, {__index=function(t, k) return k .. '!' end}) return t.x
	local t = setmetatable({}, {__newindex=function(t, k, v) rawset(t, k, v * 2) end}) t.x = 2 return t.x
	local t = setmetatable({}, {__call=function(self, x) return x end}) return t(5)
	local m = {__add=function(a, b) return 42 end, __concat=function(a, b) return 'cat' end, __eq=function() return true end, __lt=function() return true end} local a, b = setmetatable({}, m), setmetatable({}, m) return {a + b, a .. 'x', 'x' .. a, a == b, a < b}
	return tostring(setmetatable({}, {__tostring=function() return 'me' end}))
	return {loadstring('return 1 + 1')()}
	return type(loadstring('return 1 +'))
	return load(function() return nil end)
	math.randomseed(7) return {math.random(5, 100), math.random(5, 100)}
	return math.random(0)
	return {math.floor(-1.5), math.ceil(1.2), math.abs(-3), math.max(1, 5, 3), math.min(4, 2), math.sqrt(16), math.fmod(7, 3), math.pow(2, 3), math.huge == 1/0}
	return math.floor('x')
	return table.concat({1, 2, 'x'}, ',')
	return table.concat({1, 2, 3, 4}, '-', 2, 3)
	return table.concat({})
	return table.concat({1, {}, 3})
	return table.concat({1, 2, 3}, ',', 1, 5)
	local t = {3, 1, 2} table.sort(t) return t
	local t = {3, 1, 2} table.sort(t, function(a, b) return a > b end) return t
	local t = {3, 'x'} table.sort(t)
	local t = {1, 2} table.insert(t, 3) table.insert(t, 1, 0) return {t, table.remove(t), table.remove(t, 1), #t, table.getn(t), table.maxn({1, 2, [10]=3})}
	table.insert({}, 1, 2, 3)
	table.insert({})
	return table.remove({})
	local n = 0 table.foreach({1, 2, x=3}, function(k, v) n = n + v end) return n
	table.setn({}, 1)
	local co = coroutine.create(function(a) local b = coroutine.yield(a + 1) return b * 2 end) return {coroutine.resume(co, 1), select(2, coroutine.resume(co, 10)), coroutine.status(co)}
	local f = coroutine.wrap(function() for i = 1, 3 do coroutine.yield(i) end end) return {f(), f(), f()}
	local co = coroutine.create(function() error('in') end) return {coroutine.resume(co)}
	local co = coroutine.create(function() end) coroutine.resume(co) return {coroutine.resume(co)}
	local function f(n) if n == 0 then return 0 end return f(n - 1) end return f(100000)
	local t = {} t[1] = t return t
	local t = {} t.map = {a=t} return t
	return collectgarbage('nosuch')
	return print
	return dofile
	return io
	return require
	return debug
	return cjson.encode({1, 2, 3})
	return cjson.encode({a=1})
	return cjson.encode({})
	return cjson.encode({a={b={c={}}}})
	return cjson.encode({1, nil, 3})
	return cjson.encode({[1]=1, [5]=5})
	return cjson.encode({[1]=1, [100]=5})
	cjson.encode_sparse_array(true) local s = cjson.encode({[100]=5}) cjson.encode_sparse_array(false) return s
	return cjson.encode({[1.5]=1})
	return cjson.encode({[true]=1})
	return cjson.encode({x=print or 1})
	return cjson.encode(redis.call)
	return cjson.encode('a"b\\c/d\n\t\r\b\f\0\127é')
	return cjson.encode({1.5, 1e20, -0.1, 1/3, 100000000000000, 1e15})
	return cjson.encode(1/0)
	return cjson.encode(0/0)
	cjson.encode_invalid_numbers(true) return cjson.encode({1/0, -1/0})
	cjson.encode_invalid_numbers('null') return cjson.encode(1/0)
	cjson.encode_invalid_numbers(false) return cjson.encode(cjson.null)
	cjson.encode_number_precision(3) local s = cjson.encode(1/3) cjson.encode_number_precision(14) return s
	return cjson.encode()
	return cjson.encode(nil)
	local t = {} t[1] = t return cjson.encode(t)
	return {cjson.encode_max_depth(), cjson.decode_max_depth()}
	return cjson.encode_max_depth(0)
	return cjson.decode('[1, 2.5, "x", true, false, [3]]')
	return cjson.decode('{"a": {"b": [1, 2]}}').a.b
	return cjson.decode('{"a": null}').a == cjson.null
	return cjson.decode('null') == cjson.null
	return cjson.decode('"\\u00e9\\ud83d\\ude00\\n\\/"')
	return cjson.decode('"\\ud83d"')
	return cjson.decode('"\\x"')
	return cjson.decode('"abc')
	return cjson.decode('{')
	return cjson.decode('{"a" 1}')
	return cjson.decode('{"a": 1 2}')
	return cjson.decode('{a: 1}')
	return cjson.decode('[1 2]')
	return cjson.decode('[1,]')
	return cjson.decode('')
	return cjson.decode('1 2')
	return cjson.decode('nope')
	return cjson.decode('[1e2, 0x10, -5, 01]')
	return cjson.decode('-')
	return tostring(cjson.decode('inf'))
	return cjson.decode('123456789012345678')
	return cjson.decode(('['):rep(1001))
	return #cjson.decode(('['):rep(900) .. (']'):rep(900))
	return cjson.decode()
	return cjson.decode({})
	return cjson.new().encode({1})
	return cmsgpack.unpack(cmsgpack.pack({1, 'x', true, {a=1.5}}))
	return cmsgpack.pack({1, 2, 3})
	return cmsgpack.pack({a=1})
	return cmsgpack.pack(1, -1, 128, -129, 65536, -65536, 4294967296, -4294967296, 1.5, 0.1, 1e300, true, nil)
	return cmsgpack.pack({[2]=1})
	return cmsgpack.pack({})
	return cmsgpack.pack(('x'):rep(31), ('x'):rep(32), ('x'):rep(256))
	return cmsgpack.pack()
	local a = {} a[1] = a return cmsgpack.pack(a)
	return {cmsgpack.unpack('\1\2\3')}
	return {cmsgpack.unpack_one('\1\2\3')}
	return {cmsgpack.unpack_one('\1\2\3', 2)}
	return {cmsgpack.unpack_limit('\1\2\3', 2)}
	return {cmsgpack.unpack_limit('\1\2\3', -1)}
	return {cmsgpack.unpack_one('\1', 5)}
	return cmsgpack.unpack('\145')
	return cmsgpack.unpack('\193')
	return cmsgpack.unpack('\219\255\255\255\255')
	return cmsgpack.unpack('\221\255\255\255\255')
	return string.format('%.17g %.17g', cmsgpack.unpack('\207\255\255\255\255\255\255\255\255\207\127\255\255\255\255\255\255\255'))
	return {struct.unpack('>I2h', struct.pack('>I2h', 258, -3))}
	return struct.pack('<I4>I4bBhHlLT', 1, 1, -1, 255, -2, 3, -4, 5, 6)
	return struct.pack('c3s', 'abcdef', 'xy')
	return {struct.unpack('c3s', 'abcxy\0')}
	return {struct.unpack('Bc0', '\3abcd')}
	return string.format('%.3f %.3f', struct.unpack('fd', struct.pack('fd', 1.5, 2.25)))
	return struct.pack('!4 b i4', 1, 2)
	return {struct.size('!4 b i4 d'), struct.size('c5 x i3')}
	return struct.size('s')
	return struct.pack('i33', 1)
	return struct.pack('z', 1)
	return struct.pack('c5', 'ab')
	return struct.pack('!3', 1)
	return struct.unpack('i4', 'abc')
	return struct.unpack('s', 'abc')
	return struct.unpack('c0', 'abc')
	return struct.unpack('b', 'abc', 0)
	return struct.unpack('c99999999999', 'abc')
	return {bit.band(12, 10), bit.bor(12, 10), bit.bxor(12, 10), bit.bnot(5), bit.lshift(1, 31), bit.rshift(-1, 28), bit.arshift(-8, 1), bit.rol(1, 33), bit.ror(1, 1), bit.bswap(1), bit.tobit(4294967296 + 5)}
	return {bit.tohex(255), bit.tohex(255, 4), bit.tohex(255, -2), bit.tohex(-1)}
	return bit.band('x')
	return bit.band()
	return redis.call('blmpop', 0, 1, 'empty', 'left')
	return redis.call('blmpop', 0, 1, KEYS[2], 'left')
	redis.call('sadd', 'letters', 'b', 'a', 'c', 'aa') return redis.call('sort', 'letters', 'by', 'nosort')
	return redis.call('select', 3)
	redis.call('select', 3) return redis.call('set', 'there', 'x')
	return redis.call('exists', 'there')
	if
	x = = 1
	return return
	local s = 'unfinished
	#!lua
	return 1; --[[ comment ]]
	return 5 -- end
	local a <const> = 1
	return #'\226\130\172'
	return '\65\x42'
	return [==[long ]] string]==]
	return 0x10 + 1e2 + .5 + 3.
	return 1 -- ` + "`" + `
	while true do break end return 'out'
	repeat local x = 1 until x == 1 return 'done'
	local a, b, c = (function() return 1, 2, 3 end)() return {a, b, c}
	local n = 0 local function inc() n = n + 1 end pcall(error, 'x') inc() return n
	local n = 0 local function inc() n = n + 1 end inc() pcall(function() inc() error('x') end) inc() return n
	local f pcall(function() local x = 5 f = function() x = x + 1 return x end error('x') end) local a, b, c = 9, 9, 9 return f() + f()
	local f xpcall(function() local x = 5 f = function() x = x + 1 return x end error('x') end, function() end) local a, b, c = 9, 9, 9 return f() + f()
	local n = 0 for i = 1, 3 do pcall(function() for j = 1, 3 do n = n + j if j == 2 then error({}) end end end) end return n
	local fs = {} for i = 1, 3 do fs[i] = function() i = i + 1 return i end end return {fs[1](), fs[1](), fs[2](), fs[3]()}
	local fs, i = {}, 1 while i < 4 do local j = i fs[i] = function() return j end i = i + 1 end return {fs[1](), fs[2](), fs[3]()}
	local function outer() local a, b = 1, 2 return function() a, b = b, a return a end, function() return b end end local f, g = outer() f() return {f(), g()}
	local t = {1, 2, 3, nil, 5} return #t > 0
	local t = {n = 1, 'a', 'b', [10] = 'c', ['x y'] = 'd'} return {t.n, t[10], t['x y']}
	local t = {(function() return 1, 2, 3 end)()} return #t
	local t = {(function() return 1, 2, 3 end)(), 9} return #t
	local a = {1, 2, 3} local i = 1 i, a[i] = i + 1, 20 return {i, a[1], a[2]}
	local x = 5 do local x = 6 end return x
	local s = '' for i = 10, 1, -3 do s = s .. i .. ',' end return s
	local s = '' for i = 0, 1, 0.25 do s = s .. i .. ',' end return s
	for i = 1, 0 do return 'never' end return 'none'
	for i = 1, 10, 0 do return i end
	local s = '' for _, v in ipairs({1, 2, nil, 4}) do s = s .. v end return s
	local s = 0 for k, v in pairs({1, 2, x = 3}) do s = s + v end return s
	local t = {a = 1, b = 2, c = 3} for k in pairs(t) do t[k] = nil end return next(t) == nil
	return 1 and 2 or 3
	return nil and 2 or 3
	return false or nil
	return 1 == 1.0 and '1' ~= 1 and not (1 ~= 1)
	return 2 + 3 * 4 ^ 2 / 2 - -1
	return 2 ^ 3 ^ 2
	return -2 ^ 2
	return 'a' .. 'b' == 'ab' and 'a' < 'b' and 'Z' < 'a' and '' < 'a' and 'a\0b' > 'a'
	return {5 % 3, -5 % 3, 5 % -3, 5.5 % 2, 1e15 % 7}
	return 7 / 2 * 2
	return 1e308 * 10 == 1 / 0
	return 0 / 0 ~= 0 / 0
	return ('%d'):format(2^31) .. ('%d'):format(-2^53)
	return 9007199254740993
	return 1e400 == 1/0
	local function fib(n) if n < 2 then return n end return fib(n - 1) + fib(n - 2) end return fib(20)
	local function f(...) return select('#', ...) end return {f(), f(nil), f(nil, nil), f(unpack({1, nil, 3}, 1, 3))}
	local function f(a, ...) local t = {...} return #t, a end return {f(1, 2, 3)}
	return (function(...) return ... end)(1, 2)
	local o = {v = 5} function o:get(n) return self.v + n end function o.make() return o end return o.make():get(2)
	local a = {b = {c = {}}} function a.b.c.f() return 'deep' end return a.b.c.f()
	local t = setmetatable({}, {__index = {x = 1}}) return {t.x, rawget(t, 'x')}
	local t = setmetatable({}, {__unm = function() return 'neg' end}) return -t
	local a, b = setmetatable({}, {__le = function() return true end}), {} return a <= a
	local t = setmetatable({}, {__metatable = 'locked'}) return getmetatable(t)
	local t = setmetatable({}, {__metatable = 'locked'}) setmetatable(t, {})
	local log = {} local t = setmetatable({}, {__newindex = function(t, k, v) log[#log + 1] = k end}) t.a = 1 t.b = 2 return log
	local t = {5, 2, 8, 1} table.sort(t, function(a, b) return a > b end) return t
	local t = {'b', 'a', 'C'} table.sort(t) return t
	local t = {} for i = 1, 100 do t[i] = (i * 37) % 101 end table.sort(t) return {t[1], t[50], t[100]}
	local t = {1, 2, 3} table.remove(t, 1) table.insert(t, 2, 'x') t[#t + 1] = 'y' return t
	local t = {1, 2, 3} t[3] = nil return {table.remove(t), #t}
	local t = {} t[3] = 3 t[2] = 2 t[1] = 1 return #t
	local t = {10, 20, 30} t[2] = nil t[3] = nil return #t
	local t = {[1] = 'a', [2] = 'b', [3] = 'c'} return table.concat(t)
	local big = {} for i = 1, 1000 do big[i] = i end local s = 0 for _, v in ipairs(big) do s = s + v end return s
	local q = {first = 1, last = 0} for i = 1, 5 do q.last = q.last + 1 q[q.last] = i end local x = q[q.first] q[q.first] = nil return {x, q.last}
	return tostring(1e100) .. tostring(2^63) .. tostring(-2^63) .. tostring(123456.789)
	return tostring(3) == '3' and 3 .. '' == '3' and tostring(-0.5)
	return tonumber('  12  ') + tonumber('-0x1F') + tonumber('.5') + tonumber('5.')
	return {tonumber('1e') == nil, tonumber('0x') == nil, tonumber('--1') == nil, tonumber('1 .') == nil, tonumber(nil) == nil}
	return tonumber()
	return math.floor(2^31 + 0.5) .. ' ' .. math.floor(-0.5)
	local function v(...) local a, b = ... return select('#', ...), a, b end return {v(1, nil, 3)}
	return {(function() return 1, 2 end)(), (function() return 1, 2 end)()}
	return not nil == true and 1 or 2
	local t = {f = function(self, x) return x end} return t:f(3)
	redis.call('set', 'q', 1) redis.pcall('incr', 'q') redis.pcall('nosuch') redis.call('incr', 'q') return redis.call('get', 'q')
	redis.call('nosuch') return 1
	redis.pcall('nosuch') return 1
	redis.call() return 1
	redis.call({}) return 1
	redis.call('lpush', 'q', 1) return 1
	local ok = pcall(function() redis.call('lpush', 'q', 1) end) return tostring(ok)
	local redis = {call = function(x) return x .. '!' end} return redis.call('mine')
	local function f(redis) redis.call('mine') return redis.n end return f({n = 1, call = function(x) return x end})
	for _, redis in ipairs({{call = function(x) return x end}}) do return redis.call('mine') end
	do local redis = {call = function() end} end return redis.call('get', 'q')
	return {redis.call == redis.call, redis.call ~= redis.pcall, redis['call']('get', 'q')}
	local call = redis.call call('incr', 'q') return call('get', 'q')
	function redis.call() end
	redis.call.x = 1
	redis.call('get', 'q'):x()
	return (redis.call('get', 'q'))
	return {redis.call('get', 'q'), redis.call('get', 'q')}
	return select('#', redis.call('get', 'nosuch'))
	return loadstring('redis.call("incr", "q") return redis.call("get", "q")')()
	return tostring(pcall(loadstring('x = 1')))
	local function f() y = 1 end f()
	if redis.call('get', 'q') == '1' then return 'one' else return redis.call('get', 'q') end
	return '\0redoubt'
`

// TestScriptsEqualRedis runs scripts in an engine and in redis-server, in both versions of the
// protocol, and compares the replies.
func TestScriptsEqualRedis(t *testing.T) {
	redis := testenv.StartRedis(t)
	for _, proto := range []string{"2", "3"} {
		_, _, s := primary()
		c := commandtest.Dial(t, redis.Addr)
		c.Do("FLUSHALL")
		c.Do("HELLO", proto)
		ask(t, s, "HELLO", proto)
		for line := range strings.Lines(equalScripts) {
			source := strings.TrimSpace(line)
			if source == "" {
				continue
			}
			args := []string{"EVAL", source, "2", "k1", "k2", "a1", "2", "3.5"}
			got, want := ask(t, s, args...), string(c.Do(args...))
			if comparable(got) != comparable(want) {
				t.Errorf("RESP%s %s\n got  %.300q\n want %.300q", proto, source, got, want)
			}
		}
	}
}

// ask is a reply as it is.
func ask(t *testing.T, s *engine.Session, args ...string) string {
	t.Helper()
	b, err := s.Do(t.Context(), args...)
	if err != nil {
		t.Fatalf("%q: %v", args, err)
	}
	return string(b)
}

// comparable leaves out addresses.
func comparable(reply string) string { return address.ReplaceAllString(reply, "table") }

var address = regexp.MustCompile(`table: 0x[0-9a-f]+`)
