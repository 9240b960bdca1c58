package engine

import "github.com/redoubtdb/redoubt/data/keyspace"

// The data's memory is partly in Go's heap, partly in arenas outside of it, of which the
// garbage collector knows nothing (keyspace.Keyspace.Reclaim). What is in arenas is given
// back here.

// releaseStep is how many bytes are given back between two holds of the lock.
const releaseStep = 8 << 20

// retire notes that ks takes the place of the engine's keyspace, whose memory can be given
// back when the command that replaces it, if one does, is over.
func (e *Engine) retire(ks *keyspace.Keyspace) {
	if e.ks != ks {
		e.retired = append(e.retired, e.ks)
	}
}

// Release gives some memory back to the system that data no longer takes, and reports whether
// there may be more. The system takes its time for that, so it is done without the lock.
func (e *Engine) Release() (more bool) {
	e.Lock()
	e.ks.Reclaim() // nobody runs a command while we have the lock
	surplus, retired := e.ks.Surplus(releaseStep), e.retired
	e.retired = nil
	e.lock.Unlock()
	for _, ks := range retired {
		ks.Close()
	}
	surplus.Release()
	return len(surplus) > 0
}
