package engine

import "sync/atomic"

// MaxScriptMemory is how many bytes a script may hold where memory is plenty.
const MaxScriptMemory = 256 << 20

// Limits bound what commands take and make. They are read without the engine's lock.
type Limits struct {
	Bulk   atomic.Int64 // bytes of the longest string: proto-max-bulk-len
	Query  atomic.Int64 // bytes of a transaction's queue: client-query-buffer-limit
	Memory atomic.Int64 // bytes of the data: maxmemory; 0: no limit
	Script atomic.Int64 // bytes that a script may hold
	Reply  func() int   // bytes of one reply, 0: no limit; nil: there is none

	// Replies returns the limits on the reply to a client's command, and Requests those on its input. nil: there are none.
	Replies  func() ReplyBounds
	Requests func() RequestBounds

	ScriptTime atomic.Int64 // milliseconds that a script may run: script-time-limit; 0: no limit
	Effects    atomic.Int64 // bytes of a unit's effects: max-effects-size; 0: see defaultEffects
	Process    atomic.Int64 // bytes of memory that the node may use; 0: unknown
}

func (l *Limits) reply() int {
	if l.Reply == nil {
		return 0
	}
	return l.Reply()
}

func (l *Limits) init() {
	l.Bulk.Store(512 << 20)
	l.Query.Store(1 << 30)
	l.Script.Store(MaxScriptMemory)
}
