package script

import (
	"errors"
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/data/lua"
	"github.com/redoubtdb/redoubt/data/lua/stdlib"
	"github.com/redoubtdb/redoubt/internal/resp"
)

// Host runs what a script asks for.
type Host interface {
	// Call runs a command and returns its reply, in the version of the protocol that proto says. A
	// command that is refused has an error as its reply. The reply is valid until the next call.
	Call(proto int, args [][]byte) []byte
	// Allowed tells whether the script's user may run a command; known: there is such a command.
	Allowed(args [][]byte) (allowed, known bool)
	// Log is redis.log, from LogDebug to LogWarning.
	Log(level int, message string)
	// Pause is called about every millisecond while a script runs. The script ends with the
	// error, if there is one, and cannot catch it.
	Pause() error
	// OverLimit is called when the script is refused memory, before it gets the error.
	OverLimit()
}

// Levels of redis.log.
const (
	LogDebug = iota
	LogVerbose
	LogNotice
	LogWarning
)

// Result says how a script has ended.
type Result struct {
	// Counted: the reply is the error of a command that was counted as such when it ran.
	Counted bool
	// Stopped is what Host.Pause has said.
	Stopped error
}

// Interpreter runs scripts, one at a time.
type Interpreter struct {
	vm      *lua.VM
	globals *lua.Table
	poll    func() error // askHost, bound once
	args    arguments

	// Of the script under way.
	host  Host
	asked time.Duration // when the host was last asked, by clock; 0: the clock was not read yet
	json  jsonConfig
	proto int // that commands are called with
}

// New makes an interpreter whose scripts may hold so many bytes.
func New(memory int64) *Interpreter {
	in := newInterpreter(memory)
	in.setUp(func(l *lua.Thread) { in.globals = in.openGlobals(l, true) })
	return in
}

func newInterpreter(memory int64) *Interpreter {
	in := &Interpreter{vm: lua.NewVM(int(max(memory, leastMemory)))}
	in.poll, in.vm.OnMemoryError = in.askHost, in.overLimit
	return in
}

// leastMemory is the lowest limit, which has room for the libraries themselves.
const leastMemory = 256 << 10

// setUp runs what builds the interpreter's tables.
func (in *Interpreter) setUp(build func(*lua.Thread)) {
	if err := in.vm.Run(nil, build); err != nil {
		panic("script: " + err.Error()) // leastMemory has room for it
	}
}

// askEvery is how often the host is asked.
const askEvery = time.Millisecond

var started = time.Now()

// clock is cheaper than time.Now, as it reads only the monotonic clock.
func clock() time.Duration { return time.Since(started) }

func (in *Interpreter) askHost() error {
	now := clock()
	if in.asked == 0 {
		in.asked = now
	}
	if now-in.asked < askEvery {
		return nil
	}
	err := in.host.Pause()
	in.asked = clock()
	return err
}

func (in *Interpreter) overLimit() {
	if in.host != nil {
		in.host.OverLimit()
	}
}

// run runs body for a host. The error is the host's, or a *lua.Error.
func (in *Interpreter) run(h Host, body func(*lua.Thread)) error {
	in.host, in.asked, in.json, in.proto = h, 0, defaultJSON, 2
	err := in.vm.Run(in.poll, body)
	in.host = nil
	return err
}

var keyKeys, keyArgv = lua.Key("KEYS"), lua.Key("ARGV")

// Run runs a script, and writes its one reply to out.
func (in *Interpreter) Run(h Host, s *Script, keys, args [][]byte, out *resp.Writer) Result {
	defer in.globals.Replace(keyKeys, lua.False) // so that they can be freed
	defer in.globals.Replace(keyArgv, lua.False)
	return in.answer(h, s.SHA, scriptChunk, out, func(l *lua.Thread) int {
		l.Push(l.NewClosure(s.proto, in.globals))
		in.globals.Replace(keyKeys, pushList(l, keys))
		in.globals.Replace(keyArgv, pushList(l, args))
		l.SetTop(1)
		return 0
	})
}

// pushList pushes a table of strings, and returns it.
func pushList(l *lua.Thread, values [][]byte) lua.Value {
	t := l.NewTable(len(values), 0)
	l.Push(t.Value())
	for i, v := range values {
		t.Array()[i] = l.NewStringFrom(v)
	}
	return t.Value()
}

// answer calls the function that prepare pushes, with the arguments that it pushes and counts, and
// writes the one reply. name is that of the script or function, and chunk that of its source.
func (in *Interpreter) answer(h Host, name, chunk string, out *resp.Writer, prepare func(*lua.Thread) int) (r Result) {
	start := len(out.B)
	err := in.run(h, func(l *lua.Thread) {
		var f failure
		if l.PCall(prepare(l), 1, func(err *lua.Error) { f = describe(l, err) }) != nil {
			r.Counted = f.counted
			out.Error(f.text(name))
			return
		}
		w := replyWriter{l: l, out: out, resp3: in.proto >= 3, end: start + in.vm.Limit()}
		w.value(l.Arg(1), 0)
		r.Counted = w.counted
	})
	if err == nil {
		return r
	}
	out.Truncate(start)
	if raised := (*lua.Error)(nil); errors.As(err, &raised) { // the arguments or the reply are too large
		out.Error("ERR " + raised.Error())
		return Result{}
	}
	out.Error(fmt.Sprintf("ERR %s script: %s, on %s:1.", err, name, chunk))
	return Result{Stopped: err}
}

// Held is how many bytes the last script held at most when it ended.
func (in *Interpreter) Held() int64 { return int64(in.vm.Held()) }

// failure is an error that a script has not caught.
type failure struct {
	message string
	counted bool // see Result
	at      lua.Position
}

// describe is called where an error was raised. One from a Go function is located at its caller.
func describe(l *lua.Thread, err *lua.Error) (f failure) {
	if f.at, _ = l.Position(0); f.at.Native {
		f.at, _ = l.Position(1)
	}
	v := err.Value
	switch {
	case v.Table() == nil:
		f.message = "ERR " + stdlib.ToString(l, v).Text()
	case l.Index(v, keyErr).IsText():
		f.message, f.counted = l.Index(v, keyErr).Text(), v.Table().Get(keyCounted) == lua.True
	default:
		f.message = "ERR unknown error"
	}
	f.message = lua.CString(f.message)
	return f
}

// text is the error reply for a script or function.
func (f failure) text(name string) string {
	switch {
	case f.message == "" && f.at.Source == "":
		return "ERR error in error handling"
	case f.at.Source == "":
		return f.message
	}
	return fmt.Sprintf("%s script: %s, on %s:%d.", f.message, name, f.at.Source, f.at.Line)
}
