package engine

import (
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/wal"
)

// A deposed primary may keep data that is ahead of the log, to commit the difference later. That data is quarantined
// until ReleaseKept or DropUncommitted, and its position is the last entry that is known to be committed.
// All functions here need the lock.

// Keep makes StepDown keep the data, and reports whether it will. The caller has the term's entries up to seq.
func Keep(e *Engine, seq uint64) bool {
	// Any change that is in none of those entries would stay in memory for good, and in no other copy.
	t := e.term
	t.kept = t.executed == seq && !t.tainted && !e.Irreplaceable
	return t.kept
}

// ConfirmKept advances the position to a committed entry whose effects the data already has.
func ConfirmKept(e *Engine, at wal.Position, timeMs int64) {
	e.applied, e.written, e.logTime = at, timeMs, timeMs
	e.SumPoint.LedUpTo = max(e.SumPoint.LedUpTo, at.Seq)
	e.publish()
}

// ReleaseKept ends the quarantine of data that equals the log. Engine.Ready must follow.
func ReleaseKept(e *Engine) {
	e.quarantined = false
	e.Kept.Store(false)
	// Clients may have subscribed again meanwhile, and the messages of the kept writes are lost.
	e.Broker.Subscribers.CloseAll()
}

// DropUncommitted gives up data with changes that the log will never have. Irreplaceable data is only quarantined.
func DropUncommitted(e *Engine) {
	if e.Irreplaceable {
		Quarantine(e)
		e.indexes.Attach(keyspace.New(*e.ks.Config())) // no search in progress may see the uncommitted writes
		return
	}
	e.log.Warn("discarding uncommitted writes", "committed", e.applied.Seq)
	e.role = Loading
	e.Broker.Subscribers.CloseAll()
	e.adopt(keyspace.New(*e.ks.Config()), wal.Position{})
}
