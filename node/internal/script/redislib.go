package script

import (
	"math"
	"strings"
	"unsafe"

	lua "github.com/yuin/gopher-lua"

	"github.com/redoubtdb/redoubt/internal/large"
	"github.com/redoubtdb/redoubt/internal/scriptset"
	"github.com/redoubtdb/redoubt/node/resp"
)

// Version of Redis that scripts are told.
const (
	redisVersion    = "7.4.0"
	redisVersionNum = 7<<16 | 4<<8
)

func (in *Interpreter) openRedis() *lua.LTable {
	t := in.library(map[string]lua.LGFunction{
		"error_reply":        errorReply,
		"status_reply":       statusReply,
		"sha1hex":            sha1Hex,
		"log":                in.log,
		"setresp":            in.setResp,
		"set_repl":           setRepl,
		"acl_check_cmd":      in.aclCheckCommand,
		"replicate_commands": func(l *lua.LState) int { return push(l, lua.LTrue) },
		"breakpoint":         func(l *lua.LState) int { return push(l, lua.LFalse) },
		"debug":              func(*lua.LState) int { return 0 },
	})
	t.RawSetString("call", callFunction)
	t.RawSetString("pcall", pcallFunction)
	setConstants(t, true)
	return t
}

// setConstants gives the library redis its constants, with those of redis.set_repl or without.
func setConstants(t *lua.LTable, repl bool) {
	t.RawSetString("REDIS_VERSION", lua.LString(redisVersion))
	for name, n := range map[string]int{
		"REDIS_VERSION_NUM": redisVersionNum,
		"LOG_DEBUG":         LogDebug, "LOG_VERBOSE": LogVerbose, "LOG_NOTICE": LogNotice, "LOG_WARNING": LogWarning,
	} {
		t.RawSetString(name, lua.LNumber(n))
	}
	if !repl {
		return
	}
	for name, n := range map[string]int{"REPL_NONE": 0, "REPL_AOF": 1, "REPL_SLAVE": 2, "REPL_REPLICA": 2, "REPL_ALL": 3} {
		t.RawSetString(name, lua.LNumber(n))
	}
}

// fail raises an error of the redis library, which has a table's form.
func fail(l *lua.LState, msg string) int {
	l.Error(errorTable(msg), 0)
	return 0
}

// redis.call and redis.pcall are the same in all interpreters, so that compiled scripts have them at hand.
// The quiet ones are for statements, whose results are dropped: none are made.
var (
	callFunction       = &lua.LFunction{IsG: true, GFunction: func(l *lua.LState) int { return command(l, true, false) }}
	pcallFunction      = &lua.LFunction{IsG: true, GFunction: func(l *lua.LState) int { return command(l, false, false) }}
	quietCallFunction  = &lua.LFunction{IsG: true, GFunction: func(l *lua.LState) int { return command(l, true, true) }}
	quietPcallFunction = &lua.LFunction{IsG: true, GFunction: func(l *lua.LState) int { return command(l, false, true) }}
)

// command runs a command for redis.call, which raises its error, or redis.pcall, which returns it.
func command(l *lua.LState, raise, quiet bool) int {
	in := l.Context().(*guard).in
	if in.loading { // a function of the library, which looks for it in vain
		name := "call"
		if !raise {
			name = "pcall"
		}
		l.RaiseError(errNoGlobal, name)
	}
	args, why := in.args.take(l)
	var reply lua.LValue
	if why != "" {
		reply = errorTable(why)
	} else {
		b := in.call(args)
		raise = raise && b[0] == '-'
		if quiet && !raise {
			return 0
		}
		reply = in.reply(l, b)
	}
	if raise {
		l.Error(reply, 0)
	}
	l.Push(reply)
	return 1
}

// call keeps a panic of the host from being caught by the script.
func (in *Interpreter) call(args [][]byte) []byte {
	defer func() {
		if r := recover(); r != nil {
			in.failure = r
			in.guard.stopped = errMemory
			panic(r)
		}
	}()
	return in.guard.host.Call(in.proto, args)
}

// arguments are those of the command that is called, in memory that the next one uses again.
type arguments struct {
	bytes []byte
	ends  []int
	list  [][]byte
}

// keptArguments is the largest memory in bytes that is kept for the next command.
const keptArguments = 64 << 10

// take takes a function's arguments as those of a command, or tells why they are none.
func (a *arguments) take(l *lua.LState) (args [][]byte, why string) {
	n := l.GetTop()
	if n == 0 {
		return nil, "Please specify at least one argument for this redis lib call"
	}
	if cap(a.bytes) > keptArguments || cap(a.list) > keptArguments/16 {
		*a = arguments{}
	}
	a.bytes, a.ends, a.list = a.bytes[:0], a.ends[:0], a.list[:0]
	for i := range n {
		switch v := l.Get(i + 1).(type) {
		case lua.LString:
			if len(v) < large.From {
				a.bytes = append(a.bytes, v...)
			}
		case lua.LNumber:
			a.bytes = appendArgument(a.bytes, float64(v))
		default:
			return nil, "Lua redis lib command arguments must be strings or integers"
		}
		a.ends = append(a.ends, len(a.bytes))
	}
	start := 0
	for _, end := range a.ends {
		a.list = append(a.list, a.bytes[start:end:end])
		start = end
	}
	for i := range n {
		if v, ok := l.Get(i + 1).(lua.LString); ok && len(v) >= large.From {
			a.list[i] = large.Clone(unsafe.Slice(unsafe.StringData(string(v)), len(v)), 0) // the host's to keep
		}
	}
	return a.list, ""
}

// appendArgument writes a number so that a command reads the same one.
func appendArgument(b []byte, f float64) []byte {
	if math.IsInf(f, 0) || math.IsNaN(f) {
		return append(b, formatNumber(f)...)
	}
	return resp.AppendDouble(b, f+0) // 0 has no sign here
}

func errorReply(l *lua.LState) int {
	s, ok := l.Get(1).(lua.LString)
	switch {
	case l.GetTop() != 1 || !ok:
		return push(l, errorTable("wrong number or type of arguments"))
	case !strings.HasPrefix(string(s), "-"):
		s = "-" + s
	}
	return push(l, errorTable(string(s)))
}

func statusReply(l *lua.LState) int {
	if _, ok := l.Get(1).(lua.LString); l.GetTop() != 1 || !ok {
		return push(l, errorTable("wrong number or type of arguments"))
	}
	return push(l, field("ok", l.Get(1)))
}

func sha1Hex(l *lua.LState) int {
	if l.GetTop() != 1 {
		return fail(l, "wrong number of arguments")
	}
	return push(l, lua.LString(scriptset.Sum([]byte(text0(l.Get(1))))))
}

func (in *Interpreter) log(l *lua.LState) int {
	if l.GetTop() < 2 {
		return fail(l, "redis.log() requires two arguments or more.")
	}
	level, ok := toNumber(l.Get(1))
	switch {
	case !ok:
		return fail(l, "First argument must be a number (log level).")
	case level < LogDebug || level > LogWarning:
		return fail(l, "Invalid debug level.")
	}
	var words []string
	for i := 2; i <= l.GetTop(); i++ {
		if v := l.Get(i); isText(v) {
			words = append(words, text0(v))
		}
	}
	in.guard.host.Log(int(level), strings.Join(words, " "))
	return 0
}

func (in *Interpreter) setResp(l *lua.LState) int {
	if l.GetTop() != 1 {
		return fail(l, "redis.setresp() requires one argument.")
	}
	n, _ := toNumber(l.Get(1))
	if toInt(n) != 2 && toInt(n) != 3 {
		return fail(l, "RESP version must be 2 or 3.")
	}
	in.proto = toInt(n)
	return 0
}

// setRepl checks its argument and does nothing: whatever changes is logged.
func setRepl(l *lua.LState) int {
	if l.GetTop() != 1 {
		return fail(l, "redis.set_repl() requires one argument.")
	}
	if n, _ := toNumber(l.Get(1)); toInt(n)&^3 != 0 {
		return fail(l, "Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.")
	}
	return 0
}

func (in *Interpreter) aclCheckCommand(l *lua.LState) int {
	args, why := in.args.take(l)
	if why != "" {
		return fail(l, why)
	}
	allowed, known := in.guard.host.Allowed(args)
	if !known {
		return fail(l, "Invalid command passed to redis.acl_check_cmd()")
	}
	return push(l, lua.LBool(allowed))
}
