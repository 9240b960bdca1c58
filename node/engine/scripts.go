package engine

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/data/acl"
	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/internal/mem/large"
	"github.com/redoubtdb/redoubt/internal/resp"
	"github.com/redoubtdb/redoubt/node/auth/users"
	"github.com/redoubtdb/redoubt/node/pubsub/broker"
	"github.com/redoubtdb/redoubt/node/routing"
	"github.com/redoubtdb/redoubt/node/script"
	"github.com/redoubtdb/redoubt/node/script/scripting"
)

// Lua scripts. A script runs inside the unit of its EVAL, and what it calls are further commands of
// that unit (Call), for a client of its own that is no connection. So its effects are one unit of
// the log, and its reply waits for the commit of every key that it has read.

// scripts is what the engine keeps of them. The lock guards it.
type scripts struct {
	cache     scripting.Store
	libraries *scripting.Libraries
	lua       *script.Interpreter // nil: none was needed yet
	client    *Session            // whose commands are those of scripts
	run       *scriptRun          // under way
	spare     *scriptRun          // for the next one
	slow      *scriptRun          // run, once it has taken its time and others are let in, see slowscript.go
	over      sync.Cond           // slow has become nil
	rerouting bool                // see Session.reroute

	allowAll  bool  // DEBUG SET-DISABLE-DENY-SCRIPTS
	busyAfter int64 // milliseconds after which a script is slow, 0: never; busy-reply-threshold
}

func (e *Engine) initScripts() {
	e.scripts.busyAfter = 5000
	e.scripts.over.L = &e.lock
	e.scripts.client = e.NewSession(0, Peer{Addr: "lua"}, nil)
	e.scripts.cache = newScriptStore(e)
	e.scripts.libraries = scripting.NewLibraries(e.log, e.Limits.Script.Load)
}

// ScriptBusyAfter is the parameter busy-reply-threshold. The lock is held.
func (e *Engine) ScriptBusyAfter() *int64 { return &e.scripts.busyAfter }

// AllowFromScripts is DEBUG SET-DISABLE-DENY-SCRIPTS: whether scripts may call every command. The lock is
// held.
func (e *Engine) AllowFromScripts(all bool) { e.scripts.allowAll = all }

// eval answers EVAL and its sisters.
func eval(x *command.Ctx, readOnly, bySum bool) {
	s := SessionOf(x)
	e := s.e
	if len(e.monitors) > 0 {
		e.feedMonitors(s, x.Cmd, x.Args) // before the commands that it calls
	}
	keys, ok := x.Int(2)
	if !ok || !keysFit(x, keys) {
		return
	}
	find := e.scripts.cache.Local.BySource
	if bySum {
		find = e.scripts.cache.BySHA
	}
	sc, err := find(x.Args[1])
	if err == nil {
		defer e.retainScript(s, sc.SHA, sc.Source)
		err = e.admitScript(s, sc.Flags, readOnly)
	} else if errors.Is(err, scripting.ErrNoScript) {
		e.readScript(scripting.Name(x.Args[1]))
	}
	if err != nil {
		x.Out.Error(err.Error())
		return
	}
	if e.scripts.lua == nil {
		e.scripts.lua = script.New(e.Limits.Script.Load())
	}
	r := e.beginScript(x, sc.SHA, sc.Flags, readOnly)
	defer e.endScript(r)
	r.ended(e.scripts.lua.Run(r, sc, x.Args[3:3+keys], x.Args[3+keys:], x.Out))
}

// keysFit tells whether a script can have so many of the arguments as its keys, or answers why not.
func keysFit(x *command.Ctx, keys int64) bool {
	switch {
	case keys > int64(len(x.Args)-3):
		x.Out.Error("ERR Number of keys can't be greater than number of args")
	case keys < 0:
		x.Out.Error("ERR Number of keys can't be negative")
	default:
		return true
	}
	return false
}

// admitScript decides whether a script may begin, by what it says of itself.
func (e *Engine) admitScript(s *Session, f script.Flags, readOnly bool) error {
	writes := f&script.Declared != 0 && f&script.NoWrites == 0
	switch {
	case f&script.NoCluster != 0 && s.peer.Cluster:
		return errNoCluster
	case e.role != Primary && !s.readsReplica():
		return s.replicaReadError()
	case writes && e.role != Primary:
		s.dismiss()
		return command.Error("READONLY Can not run script with write flag on readonly replica")
	case writes && e.term.readOnly():
		s.dismiss()
		return ErrStandby
	case writes && readOnly:
		return command.Error("ERR Can not execute a script with write flag using *_ro command.")
	case writes && f&script.AllowOOM == 0 && e.evicting.exhausted:
		return command.Error("OOM allow-oom flag is not set on the script, can not run it when used memory > 'maxmemory'")
	}
	return nil
}

// withoutData is what is counted for a node without data, so that a maxmemory of next to nothing refuses
// the first write, as in Redis.
const withoutData = 1 << 10

// beyondMemory reports whether the data exceeds maxmemory even without pending indexes and the keys of incoming moves.
func (e *Engine) beyondMemory() bool {
	limit := e.Limits.Memory.Load()
	if limit == 0 {
		return false
	}
	excess := withoutData + e.ks.MemoryUsed() - e.indexes.PendingMemory() - limit
	return excess > 0 && (e.term == nil || excess > e.Moves.IncomingMemory(e.ks))
}

// scriptFlags are the flags by which a command that runs a script is judged before it does: those that
// the script declares, if it is known or comes along.
func (e *Engine) scriptFlags(cmd *command.Command, args [][]byte) command.Flags {
	flags := cmd.Flags
	if flags&command.RunScript == 0 || len(args) < 2 {
		return flags
	}
	declared := e.declared(cmd, args[1])
	if declared&script.Declared == 0 {
		return flags
	}
	flags &^= command.MayReplicate | command.DenyOOM | command.Write
	if declared&script.NoWrites == 0 {
		flags |= command.Write
		if declared&script.AllowOOM == 0 {
			flags |= command.DenyOOM
		}
	}
	return flags
}

// declared is what a script, or function, that a command names or brings says of itself.
func (e *Engine) declared(cmd *command.Command, what []byte) script.Flags {
	if cmd.Flags&command.RunFunction != 0 {
		if f := e.function(what); f != nil {
			return f.Flags
		}
		return 0
	}
	sha := scripting.Name(what)
	if sc := e.scripts.cache.Local.Get(sha); sc != nil {
		return sc.Flags
	}
	if source, ok := e.scripts.cache.Source(sha); ok {
		what = []byte(source)
	}
	return script.DeclaredBy(what)
}

// scriptRun is a script or function under way. It implements script.Host.
type scriptRun struct {
	e        *Engine
	by       *Session // who has sent it
	request  [][]byte // by which
	name     string   // of the function, or the SHA-1 of the script
	function bool
	readOnly bool
	allowOOM bool
	wrote    bool // it has called a command that writes
	keys     routing.Script
	out      resp.Writer

	began     time.Time
	reported  bool            // in Health
	stop      error           // why it must end; nil: it need not
	interrupt context.Context // ends when somebody must have the engine; nil until it is asked for
	release   func()
	asked     time.Time // when it was seen to have ended
}

// beginScript begins a script as part of x, the command that has brought it.
func (e *Engine) beginScript(x *command.Ctx, name string, f script.Flags, readOnly bool) *scriptRun {
	s, c := SessionOf(x), e.scripts.client
	c.state = state{db: x.DB, proto: 2, account: s.account, authenticated: true, readonly: s.readonly, noTouch: s.noTouch}
	r := e.scripts.spare
	if e.scripts.spare = nil; r == nil {
		r = &scriptRun{}
	}
	*r = scriptRun{
		e: e, by: s, request: x.Args, name: name, function: x.Cmd.Flags&command.RunFunction != 0, began: e.stats.Started.Add(e.stats.Clock()),
		readOnly: readOnly || f&script.NoWrites != 0, allowOOM: f&script.AllowOOM != 0, out: r.out,
	}
	c.peer.Cluster, c.peer.TLS, c.peer.Local = s.peer.Cluster, s.peer.TLS, s.peer.Local
	r.keys = e.Router.BeginScript(f)
	e.scripts.run = r
	return r
}

// ended takes how the script went, and reports whether it was stopped.
func (r *scriptRun) ended(result script.Result) (stopped bool) {
	r.e.stats.ErrorCounted = result.Counted
	// SCRIPT KILL before the script's first write is Redis's own error, and the rest of a transaction runs.
	if result.Stopped != nil && r.e.term.logs() && (r.wrote || !errors.Is(result.Stopped, errScriptKilled)) {
		r.e.abortUnit(result.Stopped)
	}
	return result.Stopped != nil
}

// keptReply is the largest reply in bytes whose memory is kept for the next script's commands.
const keptReply = 64 << 10

func (e *Engine) endScript(r *scriptRun) {
	e.scripts.run = nil
	if r.release != nil {
		r.release()
	}
	if r.reported {
		e.Health.SlowScript.Store(nil)
	}
	if e.scripts.slow == r {
		e.scripts.slow = nil
		e.scripts.over.Broadcast()
		e.log.Info("the slow script has ended", "script", r.name, "took", time.Since(r.began))
	}
	out := r.out
	if cap(out.B) > keptReply {
		out.B = nil
	}
	*r = scriptRun{out: out}
	e.scripts.spare = r
}

// Call implements script.Host.
func (r *scriptRun) Call(proto int, args [][]byte) []byte {
	e, out := r.e, &r.out
	*out = resp.Writer{B: out.B[:0], Proto: proto, Limit: int(e.Limits.Script.Load())}
	cmd, err := r.admit(args)
	if err != nil {
		out.Error(err.Error())
		e.stats.Reject(cmd, out.B)
		return out.B
	}
	e.scripts.client.proto = proto
	e.callShared(e.scripts.client, out, cmd, args)
	if out.Over {
		r.OverLimit()
		*out = resp.Writer{}
		out.Error("ERR the reply exceeds the memory limit for scripts")
	} else if e.aborted != nil { // the command may have been cut short
		out.Truncate(0)
		out.Error("ERR " + e.aborted.Error())
	}
	reply := out.B
	if cap(reply) >= large.From {
		out.B = nil // the script copies it, and may need the memory for its own reply
	}
	return reply
}

// errScriptTooLarge is why a unit is aborted whose script has exceeded its memory limit.
var errScriptTooLarge = errors.New("not enough memory: the script exceeded its memory limit")

// OverLimit implements script.Host. Redis has no such limit, so its error must not separate the
// writes before it from those after it. A script on its own that has had no effect only gets the error.
func (r *scriptRun) OverLimit() {
	if e := r.e; e.undo.recording && e.inExec || e.admission.granted() && (!e.unit.Empty() || e.undo.published) {
		e.abortUnit(errScriptTooLarge)
	}
}

// admit decides whether the script may run a command, in Redis's order of checks.
func (r *scriptRun) admit(args [][]byte) (*command.Command, error) {
	e := r.e
	cmd, err := e.offered.Lookup(args)
	switch e.abortIfTooLarge(); {
	case e.aborted != nil:
		return nil, command.Error("ERR " + e.aborted.Error())
	case cmd == nil:
		return nil, command.Error("ERR Unknown Redis command called from script")
	case err != nil:
		return cmd, command.Error("ERR Wrong number of args calling Redis command from script")
	case cmd.Flags&command.NoScript != 0 && !e.scripts.allowAll:
		return cmd, command.Error("ERR This Redis command is not allowed from script")
	}
	if v := r.by.check(cmd, args); v.Reason != acl.Allowed {
		return cmd, command.Error("ERR ACL failure in script: " + users.Denial(v, r.by.user(), cmd, nil))
	}
	switch {
	case r.readOnly && cmd.Flags&(command.Write|command.MayReplicate) != 0:
		return cmd, command.Error("ERR Write commands are not allowed from read-only scripts.")
	case !r.allowOOM && !r.wrote && cmd.Flags&command.DenyOOM != 0 && e.evicting.exhausted:
		if e.inExec { // like any other transaction that adds data, it is refused whole
			e.abortUnit(errOOM)
		}
		return cmd, errOOM
	}
	if err := r.route(cmd, args); err != nil {
		return cmd, err
	}
	writes, leaves := cmd.Flags&command.Write != 0, r.by.forwards() || r.by.peer.Cluster && e.role == Replica
	// A message is an effect too: it must not be sent if the log then refuses the script's writes.
	if !writes && (!broker.Publishes(cmd) || e.Importing() || e.term.readOnly() || e.term == nil && !leaves) {
		return cmd, nil
	}
	size := int64(scriptRoom)
	for _, a := range args {
		size += int64(len(a))
	}
	if err := e.MayWrite(size); err != nil {
		if err == ErrReadOnly && leaves {
			e.abortUnit(errForward)
		} else {
			r.by.noteRefusal(err)
		}
		return cmd, err
	}
	r.wrote = r.wrote || writes
	return cmd, nil
}

// scriptRoom is the estimate, in bytes, of the effects that follow a script's first write.
const scriptRoom = 128 << 10

// mayWriteByScript reports whether a command with these flags runs a script that may write.
func mayWriteByScript(flags command.Flags) bool {
	return flags&command.RunScript != 0 && flags&(command.Write|command.MayReplicate) != 0
}

// Allowed implements script.Host.
func (r *scriptRun) Allowed(args [][]byte) (allowed, known bool) {
	cmd, err := r.e.offered.Lookup(args)
	if cmd == nil {
		return false, false
	}
	u := r.by.user()
	if err != nil || u.Unrestricted() {
		return u.Unrestricted(), true
	}
	var req acl.Request
	req.Set(cmd, args)
	return u.Check(&req).Reason == acl.Allowed, true
}

// Log implements script.Host.
func (r *scriptRun) Log(level int, message string) { scripting.Log(r.e.log, level, message, r.name) }

// errScriptKilled is why a script ends that SCRIPT KILL was for.
const errScriptKilled script.Error = "Script killed by user with SCRIPT KILL..."
