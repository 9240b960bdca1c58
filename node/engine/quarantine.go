package engine

// Quarantine stops serving data that may be wrong, and keeps it. The role is Loading until other data is adopted and
// Ready. The lock is held.
func Quarantine(e *Engine) {
	e.thaw()
	e.indexes.Update() // an entry may have been applied in part
	e.role, e.quarantined = Loading, true
	e.publish()
	e.unblockAll()
	e.Fresh.Dismiss()
	e.Broker.Subscribers.CloseAll()
	e.Tracker.InvalidateAll()
	e.sendPushes()
}
