package luagen

import "strings"

// libraryCalls are function bodies. Their results are only recorded, so they need no kind.
var libraryCalls = []string{
	"return tonumber($numeral), tonumber($str), tonumber($any)", "return $numeral + 0",
	"return tonumber($numeral, 16), tonumber($numeral, 2), tonumber('zz', 36)", "return tonumber($digit, $int)",
	"return tostring($num), $numlit .. '', tostring($numlit / $numlit)",
	"return tostring(setmetatable({}, {__tostring = function$thunk}))",
	"return select($int, $anys)", "return unpack($list, $int, $int)", "return unpack(short($bag))", "return assert($anys)",
	"return next($list, $key)", "return rawequal($obj, $obj), rawget($bag, $key)", "return pcall(error, $any, $level)",
	"local set = {[t] = 1, [f] = 2, [o] = 3, [co] = 4} return set[$listvar], set[$fnvar], set[$objvar], set[$covar], set[{}]",
	"return loadstring($broken)", "return loadstring($broken)", "return loadstring($broken, $strlit)",
	"return loadstring($large)",
	"local parts, at = {'return ', $strlit, ' $arith ', $numlit, $argument}, 0 return load(function() at = at + 1 return parts[at] end) == nil",
	"local t = {} setmetatable(t, {__index = t, __newindex = t}) emit(pcall(function() t.x = 1 end)) return t.x",
	"return setmetatable({}, {__index = function(t, k) return t[k] end}).x",
	"return xpcall(function() error($any) end, $argument)", "return xpcall(error, error)",
	"local outer outer = coroutine.create(function() return coroutine.wrap(function() return coroutine.status(outer), coroutine.resume(outer) end)() end) " +
		"return coroutine.resume(outer)",
	"local co = coroutine.wrap(function(...) error((...), $level) end) emit(pcall(co, $any)) return co()",
	"return getmetatable($strlit).__index == string, getmetatable($num3 + 0), ($strlit).len == string.len, ($strlit)[1]",
	"return loadstring('local x, y = ... return x $arith y, ...')($nums)", "return loadstring('\\nerror(...)', '=chunk')($strlit, $level)",

	"return string.byte($subject, $int, $int)", "return string.char($index + 60, $int)", "return string.len($str), string.lower($subject)",
	"return string.rep($subject, $int)", "return string.sub($subject, $int), string.sub($subject, $int, $int)",
	"return string.upper($subject), string.reverse($subject)", "return $subject $order $subject",
	"return string.find($subject, $pattern)", "return string.find($subject, $pattern, $int)", "return string.find($subject, $strlit, $int, true)",
	"return string.match($subject, $pattern)", "return ($sentence):match($pattern, $int)",
	"return string.gsub($subject, $pattern, $replacement)", "return ($sentence):gsub($pattern, $replacement, $int)",
	"for x, y in string.gmatch($subject, $pattern) do emit(x, y) end",
	"return string.find(('a'):rep(40), ('(a)'):rep(28 + $digit))", "return string.gfind($subject, $pattern)()",
	"return ('%s|%5s|%.3s|%q'):format(($strlit):rep(4$digit), ($strlit):rep(4$digit), $subject, $subject)",
	"return string.format($format)", "return string.format($format)", "return string.format($format)",

	"return table.concat($list, $strlit)", "return table.concat($list, ',', $int, $int)", "return table.concat($bag)",
	"return table.maxn($list), table.getn($list)", "return table.foreach($list, emit)", "return table.foreachi(short($list), function(...) emit(...) end)",
	"local t = short($list) table.sort(t) return t", "local t = short($list) table.sort(t, function$comparator) return t",
	"local t = {} for i = 1, $index * 2 do t[i] = i * $index % 1$digit end table.sort(t, function(x, y) emit(x, y) return x % 4 $order y % 4 end) return t",
	"local t = {$strlit, $strlit, $strlit, $strlit, $strlit} table.sort(t) return t",
	"local t = {$obj, $obj, $obj} table.sort(t) return t",
	"local t = $listlit for i = 1, $index * 3 do t[i * $index % 2$digit] = i % 1$digit > 2 and i or nil emit(#t) end return t",
	"local t = {} for i = 1, $index * 3 do t[$strlit .. i % 1$digit] = i % 5 > 0 and i or nil t[i * $numlit] = i end return t",
	"local t = $listlit for k in pairs(t) do t[k] = $falsy end t[ $key ] = 1 t[ $key ] = 2 return t",
	"local t = {} for i = $index, 1, -1 do t[i] = i end t[$index] = nil table.insert(t, $int, 0) return table.remove(t, $int), t",

	"return math.floor($num), math.ceil($num), math.abs($num), math.sqrt($num)", "return math.fmod($num, $num), math.modf($num)",
	"return math.min($args), math.max($args)", "return math.ldexp($num, $int), math.frexp($numlit)",
	"return math.pow(int($num), $power), math.huge, math.pi, math.deg($numlit), math.rad($numlit)",
	"return ('%.10g '):rep(5):format(math.exp($int), math.log($index), math.log10($index), math.sin($int), math.cos($int))",
	"return ('%.10g '):rep(5):format(math.tan($int), math.atan2($int, $int), math.asin($digit / 9), math.acos($digit / 9), math.tanh($int))",
	"return ('%.10g '):rep(3):format(math.sinh($int), math.cosh($int), math.atan($int)), math.mod($num, $num)",
	"local x = $special return struct.pack('>d', x), bit.tobit(x), x .. '', x % $numlit, $numlit % x, math.floor(x), math.modf(x)",
	"math.randomseed($int) return math.random(), math.random(100), math.random($int, 1$digit), math.random($int)",

	"return bit.band($bits, $bits), bit.bor($bits, $bits, $bits), bit.bxor($bits, $bits), bit.bnot($bits)",
	"return bit.lshift($bits, $bits), bit.rshift($bits, $int), bit.arshift($bits, $int), bit.rol($bits, $int), bit.ror($bits, $bits)",
	"return bit.tobit($bits), bit.bswap($bits), bit.tohex($bits), bit.tohex($bits, $int)",

	"return cjson.encode($data)", "return cjson.encode($list)", "return cjson.decode(cjson.encode($data))",
	"return cjson.decode($json)", "return cjson.encode(cjson.decode($json))",
	"cjson.encode_number_precision($digit + 1) emit(pcall(cjson.encode, $numlit / 7)) return cjson.encode_number_precision(14)",
	"cjson.decode_array_with_array_mt(true) local ok, x = pcall(cjson.decode, $json) cjson.decode_array_with_array_mt(false) return ok and cjson.encode(x)",
	"cjson.encode_sparse_array($bool, $digit, $digit) emit(pcall(function() return cjson.encode($list) end)) return cjson.encode_sparse_array(false, 2, 10)",
	"cjson.encode_max_depth($index) emit(pcall(function() return cjson.encode($data) end)) return cjson.encode_max_depth(1000)",
	"cjson.decode_max_depth($index) emit(pcall(cjson.decode, $json)) return cjson.decode_max_depth(1000)",
	"cjson.encode_invalid_numbers($invalid) emit(pcall(function() return cjson.encode({$num, -1/0}) end)) return cjson.encode_invalid_numbers(false)",
	"cjson.decode_invalid_numbers(false) emit(pcall(cjson.decode, $json)) return cjson.decode_invalid_numbers(true)",
	"local t = {} for i = 1, 1$digit do t = {t} end return cmsgpack.pack(t)",
	"local t = {} for i = 1, 1$digit do t[$strlit .. i] = -2^(i * $digit) end return cmsgpack.unpack(emit(cmsgpack.pack(t)))",
	"return cmsgpack.unpack_one(cmsgpack.pack($digit, $strlit, $numlit), $digit)",
	"return struct.unpack('$option$option', $sentence, $int)",
	"return cmsgpack.pack($data, $data)", "return cmsgpack.pack($list)", "return cmsgpack.unpack(cmsgpack.pack($data, $data))",
	"return cmsgpack.unpack(cmsgpack.pack($data):sub(1, $int))", "return cmsgpack.unpack_one(cmsgpack.pack($data, $data))",
	"return cmsgpack.unpack_limit(cmsgpack.pack($data, $data, $digit), $digit)",
	"$packed", "$packed", "return redis.sha1hex($str), redis.status_reply($strlit), redis.error_reply($strlit)",
}

// checkedFunctions are called with arguments of arbitrary types, for their error messages.
var checkedFunctions = strings.Fields(`
	assert error getmetatable ipairs next pairs pcall rawequal rawget select setmetatable tonumber type unpack xpcall
	string.byte string.char string.find string.format string.gmatch string.gsub string.len string.lower string.match
	string.rep string.reverse string.sub string.upper ('x'):rep ('x'):sub ('x'):find ('%d'):format ('x'):gsub
	table.concat table.insert table.remove table.sort table.maxn table.getn table.setn table.foreachi
	math.abs math.floor math.fmod math.max math.min math.modf math.sqrt math.ldexp math.pow
	cmsgpack.unpack_one cmsgpack.unpack_limit redis.sha1hex redis.status_reply redis.error_reply
	bit.band bit.bnot bit.lshift bit.tohex cjson.encode cjson.decode cmsgpack.pack cmsgpack.unpack
	struct.pack struct.unpack struct.size coroutine.create coroutine.resume coroutine.status coroutine.wrap coroutine.yield`)

// libraryCall returns a statement that calls library functions under pcall and records the results.
func (g *generator) libraryCall() string {
	return "emit(pcall(function" + g.function(signature{result: anything}, func() string {
		if g.chance(80) {
			return g.expand(pick(g, libraryCalls...)) + "\n"
		}
		name, args := pick(g, checkedFunctions...), g.repeat(0, 3, ", ", func() string { return g.expand("$argument") })
		if g.chance(25) && !strings.Contains(name, ":") {
			return "local alias = " + name + "\nemit(alias(" + args + "))\n"
		}
		return "return " + name + "(" + args + ")\n"
	}) + "))\n"
}
