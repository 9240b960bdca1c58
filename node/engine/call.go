package engine

import (
	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/internal/broken"
	"github.com/redoubtdb/redoubt/internal/mem/large"
	"github.com/redoubtdb/redoubt/internal/resp"
)

// invokeAlone runs the command that a unit consists of for s, whose reply goes to out. If
// it is a blocking one it may let the client wait instead of answering.
func (e *Engine) invokeAlone(s *Session, out *resp.Writer, cmd *command.Command, args [][]byte) {
	if cmd.Flags&command.Blocking != 0 && s.client != nil {
		e.ctx.Blocker = s
		defer func() { e.ctx.Blocker = nil }()
	}

	as := s.account // a transaction may end with AUTH
	e.acting = s
	e.freezeTime(cmd)
	e.ctx.ExpiryLag = s.expiryLag(e.ctx.Now)
	if s.resumable != nil {
		e.ctx.Referrer = s.resumable.referrer(cmd)
	}

	e.invoke(&e.ctx, s, out, cmd, args)

	e.ctx.Referrer = nil
	if s.affinity == SentinelReplica && e.admission.granted() {
		s.affinity = SentinelPrimary
	}
	e.scripts.cache.Trim()
	e.madeByClient(s, as)
	if e.admission.granted() && (e.readValues || replyHasValues(cmd, args)) {
		e.unit.Deadline = replyDeadline(s) // the reply may be the only copy of a value, see onlycopy.go
	}
	e.acting = nil
}

// Call runs a further command inside the unit under way, for s, whose reply goes to out. What
// the command around it has is left alone: its reply, arguments, database and scratch memory. No
// rule is judged.
func (e *Engine) Call(s *Session, out *resp.Writer, cmd *command.Command, args [][]byte) {
	if e.depth == len(e.nested) {
		e.nested = append(e.nested, &command.Ctx{Listener: e, Stats: &e.stats.Keyspace})
	}
	x, around := e.nested[e.depth], &e.ctx
	if e.depth > 0 {
		around = e.nested[e.depth-1]
	}
	x.KS, x.Unit, x.Now, x.Mode, x.Level = around.KS, around.Unit, around.Now, around.Mode, around.Level
	x.Script, x.ExpiryLag, x.Foreign = s == e.scripts.client, around.ExpiryLag, around.Foreign
	if e.inExec && e.depth == 0 { // only these replies reach the client as they are
		x.Referrer = around.Referrer
	}
	e.readValues = e.readValues || replyHasValues(cmd, args)
	e.depth++
	defer func() {
		e.depth--
		x.Referrer = nil
		around.KS = x.KS // it may have been replaced
	}()
	e.invoke(x, s, out, cmd, args)
}

// callShared is Call with arguments that nobody uses afterwards: large ones are kept rather than
// copied.
func (e *Engine) callShared(s *Session, out *resp.Writer, cmd *command.Command, args [][]byte) {
	for _, a := range args {
		large.Share(a)
	}
	e.Call(s, out, cmd, args)
	for i, a := range args {
		if len(a) >= large.From {
			large.Unshare(a)
			args[i] = nil
		}
	}
}

// invoke runs one command of the unit for s as x, whose reply goes to out.
func (e *Engine) invoke(x *command.Ctx, s *Session, out *resp.Writer, cmd *command.Command, args [][]byte) {
	x.Args, x.Cmd, x.DB, x.Session, x.Out, x.NoTouch = args, cmd, s.db, s, out, s.noTouch
	timed := e.timesAlone(cmd, args)
	before, start := len(out.B), e.stats.BeginCommand(timed, e.ctx.Now)
	x.StringLimit = int(e.Limits.Bulk.Load())
	x.Valkey = cmd.Categories&(command.CatJSON|command.CatSearch) != 0 && e.Dialect.choose(s, e.ctx.Now)
	again := s.blocked != nil // it has waited
	changes := len(e.slots)

	// Each case calls the handler once. They differ in what can be undone afterwards.
	switch {
	case e.undo.open:
		e.undo.call(e, x)
	case e.depth == 0:
		runOutermost(s, x)
	default:
		cmd.Handler(x)
	}
	x.Args, x.Cmd, x.Out = nil, nil, nil

	// The command's observers: the audit log, client-side caches, usage and MONITOR.
	if e.audit.runs[cmd.Number()] {
		s.auditRun(cmd, args, out.B[before:])
	}
	if e.Tracker.Active() {
		e.Tracker.RecordRead(s.reader().tracking, cmd, args)
	}
	if cmd.Flags&command.SkipActivity == 0 {
		e.Activity.Note()
	}
	if e.uses != nil && !e.uses.Skip() {
		e.noteUse(s.db, cmd, args)
	}
	if len(e.monitors) > 0 && !again && cmd.Flags&command.SkipMonitor == 0 && (e.depth == 0 || e.inExec || s == e.scripts.client) {
		e.feedMonitors(s, cmd, args)
	}

	// A command that waits is counted when it gets its reply.
	if timed {
		e.stats.ReadClock(e.ctx.Now)
	}
	reply := out.B[before:]
	if len(reply) > 0 || (cmd.Flags&command.Blocking == 0 && s.blocked == nil) {
		st := e.stats.Count(cmd, reply)
		if timed {
			e.stats.Took(st, cmd, args, e.stats.Clock()-start, e.ctx.Now, s.peer.Addr, s.name)
			if len(e.slots) > changes && cmd.Flags&command.Write != 0 { // replay repeats neither reads nor Lua
				e.Replay.Add(e.stats.Clock() - start)
			}
		} else {
			e.stats.Share(st)
		}
	}

	if e.unit.Empty() { // otherwise the unit's own entry comes later than all it read
		e.wait = max(e.wait, e.dependsOn(cmd, args))
	}
}

// runOutermost runs the command that a unit consists of, under a savepoint if the unit may exceed a limit.
func runOutermost(s *Session, x *command.Ctx) {
	e, cmd, out := s.e, x.Cmd, x.Out
	before, tx, room := len(out.B), s.tx, beginReply(s, out)
	switch {
	case needSavepoint(s, cmd, x.Args):
		e.undo.run(s, x, &room, replyReview{})
	case replyMayExceed(s, cmd, x.Args, room.write):
		e.undo.run(s, x, &room, replyReview{left: replyReviews, end: int64(room.start) + room.write})
	default:
		cmd.Handler(x)
	}
	room.end(s, out, before, cmd, tx)
}

// Touched implements command.Listener: it notes a changed key for replies that depend on it and
// for WATCH.
func (e *Engine) Touched(db int, key []byte) {
	e.slots = append(e.slots, e.last.slot(key))
	e.recent.touch(e.recent.hashKey(db, key))
	e.indexes.Touched(db, key)
	e.Tracker.Changed(key)
	if len(e.watched) > 0 {
		if e.undo.recording {
			e.undo.watches.save(e.watched[watchKey{db, string(key)}])
		}
		e.watched.touch(db, key, func(key []byte) keyState { return e.keyState(db, key, e.ctx.Now) })
	}
}

// TouchedDB implements command.Listener: any key of a database may have changed.
func (e *Engine) TouchedDB(db int) {
	e.everything = true
	e.recent.touch(hashDB(db))
	e.indexes.TouchedDB(db)
	e.Tracker.InvalidateAll()
	if e.undo.recording {
		for _, watchers := range e.watched {
			e.undo.watches.save(watchers)
		}
	}
	e.watched.touchDB(db, func(key []byte) keyState { return e.keyState(db, key, e.ctx.Now) })
	for _, k := range e.waits.keysOf(db) {
		e.wake(db, []byte(k.key))
	}
}

// Event implements command.Listener: it tells who listens, and wakes who waits for the key.
func (e *Engine) Event(class command.EventClass, event string, db int, key []byte) {
	e.Notifier.Event(class, event, db, key)
	if class == command.EventExpired || event == command.FieldsExpired {
		e.Tracker.Expired(key)
		e.watched.expired(db, key)
	}
	if class == command.EventEvicted {
		e.indexes.Update() // what its entries took is free before the next key is chosen
	}
	if command.Wakes(class, event) {
		e.wake(db, key)
	}
}

// dependsOn is the seq that a reply of cmd has to wait for because of what it
// may have read.
func (e *Engine) dependsOn(cmd *command.Command, args [][]byte) uint64 {
	t := e.term
	if t == nil || t.executed <= t.Committed() || broken.Is(broken.DirtyRead) {
		return 0
	}
	if cmd.Keyspace {
		return t.executed
	}
	if cmd.First > 0 && cmd.Flags&command.MovableKeys == 0 {
		end := cmd.Last
		if end < 0 {
			end += len(args)
		}
		wait := uint64(0)
		for i := cmd.First; i <= end && i < len(args); i += cmd.Step {
			wait = max(wait, e.last.of(args[i]))
		}
		return wait
	}
	keys, err := cmd.AppendKeys(nil, args)
	if err != nil {
		return t.executed
	}
	wait := uint64(0)
	for _, k := range keys {
		wait = max(wait, e.last.of(args[k.Index]))
	}
	return wait
}
