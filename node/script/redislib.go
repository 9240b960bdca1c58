package script

import (
	"math"
	"strings"
	"unsafe"

	"github.com/redoubtdb/redoubt/data/lua"
	"github.com/redoubtdb/redoubt/data/lua/stdlib"
	"github.com/redoubtdb/redoubt/data/scriptset"
	"github.com/redoubtdb/redoubt/internal/mem/large"
	"github.com/redoubtdb/redoubt/internal/resp"
)

// What scripts are told about the server: its name, and the versions whose scripting it has.
const (
	serverName       = "redoubt"
	redisVersion     = "7.4.0"
	redisVersionNum  = 7<<16 | 4<<8
	valkeyVersion    = "8.0.0"
	valkeyVersionNum = 8 << 16
)

// openRedis returns the library redis of scripts, or that of functions.
func (in *Interpreter) openRedis(l *lua.Thread, forScripts bool) *lua.Table {
	t := stdlib.Register(l, in.openLogging(l), []stdlib.Entry{
		{Name: "error_reply", Func: errorReply},
		{Name: "status_reply", Func: statusReply},
		{Name: "sha1hex", Func: sha1Hex},
		{Name: "setresp", Func: in.setResp},
		{Name: "set_repl", Func: setRepl},
		{Name: "acl_check_cmd", Func: in.aclCheckCommand},
		{Name: "pcall", Func: func(l *lua.Thread) int { return in.command(l, false) }},
		{Name: "call", Func: func(l *lua.Thread) int { return in.command(l, true) }},
	}...)
	for name, n := range map[string]int{"REPL_NONE": 0, "REPL_AOF": 1, "REPL_SLAVE": 2, "REPL_REPLICA": 2, "REPL_ALL": 3} {
		setField(l, t, name, lua.Int(n))
	}
	if !forScripts {
		return t
	}
	return stdlib.Register(l, t, []stdlib.Entry{
		{Name: "replicate_commands", Func: func(l *lua.Thread) int { return l.Return(lua.True) }},
		{Name: "breakpoint", Func: func(l *lua.Thread) int { return l.Return(lua.False) }},
		{Name: "debug", Func: func(*lua.Thread) int { return 0 }},
	}...)
}

// openLogging returns the part of the library redis that a library also has while it loads.
func (in *Interpreter) openLogging(l *lua.Thread) *lua.Table {
	t := stdlib.Register(l, l.NewTable(0, 64), stdlib.Entry{Name: "log", Func: in.log})
	for name, s := range map[string]string{"SERVER_NAME": serverName, "REDIS_VERSION": redisVersion, "VALKEY_VERSION": valkeyVersion} {
		setField(l, t, name, lua.String(s))
	}
	for name, n := range map[string]int{
		"REDIS_VERSION_NUM": redisVersionNum, "VALKEY_VERSION_NUM": valkeyVersionNum,
		"LOG_DEBUG": LogDebug, "LOG_VERBOSE": LogVerbose, "LOG_NOTICE": LogNotice, "LOG_WARNING": LogWarning,
	} {
		setField(l, t, name, lua.Int(n))
	}
	return t
}

// fail raises an error of the redis library, which has a table's form.
func fail(l *lua.Thread, msg string) int {
	l.Raise(errorTable(l, msg).Value())
	return 0
}

// commandCost is the work that a command or a log line counts as. It may take much longer, so only a few run
// between two looks at the clock.
const commandCost = 2500

// command runs a command for redis.call, which raises its error, or redis.pcall, which returns it.
func (in *Interpreter) command(l *lua.Thread, raise bool) int {
	l.Work(commandCost)
	args, why := in.args.take(l)
	var reply lua.Value
	if why != "" {
		reply = errorTable(l, why).Value()
	} else {
		b := in.host.Call(in.proto, args)
		l.Work(len(b) / 8)
		if raise = raise && b[0] == '-'; !raise && !l.WantsResults() {
			return 0
		}
		reply = readReply(l, b)
	}
	if raise {
		l.Raise(reply)
	}
	return l.Return(reply)
}

// arguments are those of the command that is called, in memory that the next one uses again.
type arguments struct {
	bytes []byte
	list  [][]byte
}

const (
	// keptArguments is the largest memory in bytes that is kept for the next command.
	keptArguments = 64 << 10
	// numberRoom bounds the text of a number.
	numberRoom = 32
)

// take takes a function's arguments as those of a command, or tells why they are none.
func (a *arguments) take(l *lua.Thread) (args [][]byte, why string) {
	values := l.Args()
	if len(values) == 0 {
		return nil, "Please specify at least one argument for this redis lib call"
	}
	small, all := 0, 0
	for _, v := range values {
		n := numberRoom
		if v.IsString() {
			n = len(v.Str())
		} else if !v.IsNumber() {
			return nil, "Lua redis lib command arguments must be strings or integers"
		}
		if all += n; n < large.From {
			small += n
		}
	}
	if all > maxCommandBytes {
		l.MemoryError()
	}
	l.Work(all / 8)
	if small > cap(a.bytes) || cap(a.bytes) > keptArguments || cap(a.list) > keptArguments/16 {
		*a = arguments{bytes: make([]byte, 0, max(small, 1024))}
	}
	b, list := a.bytes[:0], a.list[:0]
	for _, v := range values {
		start := len(b)
		if v.IsNumber() {
			b = appendArgument(b, v.Float())
		} else if s := v.Str(); len(s) < large.From {
			b = append(b, s...)
		} else {
			list = append(list, large.Clone(unsafe.Slice(unsafe.StringData(s), len(s)), 0)) // the host's to keep
			continue
		}
		list = append(list, b[start:len(b):len(b)])
	}
	a.list = list
	return list, ""
}

// maxCommandBytes bounds the copies of a command's arguments, which can be one string many times.
const maxCommandBytes = 1 << 30

// appendArgument writes a number so that a command reads the same one.
func appendArgument(b []byte, f float64) []byte {
	if math.IsInf(f, 0) || math.IsNaN(f) {
		return lua.AppendNumber(b, f, 14)
	}
	return resp.AppendDouble(b, f+0) // 0 has no sign here
}

func errorReply(l *lua.Thread) int {
	if l.Top() != 1 || !l.Arg(1).IsString() {
		return l.Return(errorTable(l, "wrong number or type of arguments").Value())
	}
	return l.Return(errorTable(l, "-"+strings.TrimPrefix(lua.CString(l.Arg(1).Str()), "-")).Value())
}

func statusReply(l *lua.Thread) int {
	if l.Top() != 1 || !l.Arg(1).IsString() {
		return l.Return(errorTable(l, "wrong number or type of arguments").Value())
	}
	return l.Return(field(l, keyOK, l.Arg(1)).Value())
}

func sha1Hex(l *lua.Thread) int {
	if l.Top() != 1 {
		return fail(l, "wrong number of arguments")
	}
	s := l.Arg(1).Text()
	l.Work(len(s))
	return l.Return(l.NewString(scriptset.Sum(unsafe.Slice(unsafe.StringData(s), len(s)))))
}

func (in *Interpreter) log(l *lua.Thread) int {
	if l.Top() < 2 {
		return fail(l, "redis.log() requires two arguments or more.")
	}
	level, ok := l.ToNumber(l.Arg(1))
	switch {
	case !ok:
		return fail(l, "First argument must be a number (log level).")
	case !(level >= LogDebug && level <= LogWarning):
		return fail(l, "Invalid debug level.")
	}
	b, separator := l.NewBuffer(), ""
	for _, v := range l.Args()[1:] {
		if v.IsText() {
			b.Write(separator)
			b.WriteText(v)
			separator = " "
		}
	}
	l.Work(commandCost)
	in.host.Log(int(level), b.Value().Str())
	return 0
}

// integerArgument is the only argument as an integer, or 0 if it is no number.
func integerArgument(l *lua.Thread) int64 {
	n, _ := l.ToNumber(l.Arg(1))
	return lua.ToInt64(n)
}

func (in *Interpreter) setResp(l *lua.Thread) int {
	if l.Top() != 1 {
		return fail(l, "redis.setresp() requires one argument.")
	}
	version := integerArgument(l)
	if version != 2 && version != 3 {
		return fail(l, "RESP version must be 2 or 3.")
	}
	in.proto = int(version)
	return 0
}

// setRepl checks its argument and does nothing: every change is logged.
func setRepl(l *lua.Thread) int {
	if l.Top() != 1 {
		return fail(l, "redis.set_repl() requires one argument.")
	}
	if integerArgument(l)&^3 != 0 {
		return fail(l, "Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.")
	}
	return 0
}

func (in *Interpreter) aclCheckCommand(l *lua.Thread) int {
	args, why := in.args.take(l)
	if why != "" {
		return fail(l, why)
	}
	allowed, known := in.host.Allowed(args)
	if !known {
		return fail(l, "Invalid command passed to redis.acl_check_cmd()")
	}
	return l.Return(lua.Bool(allowed))
}
