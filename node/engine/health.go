package engine

import (
	"sync/atomic"
	"time"
)

// Health is what monitoring reads without the lock, which a script may hold.
type Health struct {
	SlowScript  atomic.Pointer[SlowScript] // nil: none is running
	Aborted     atomic.Uint64              // units that were aborted and answered with an error
	RecordBytes atomic.Uint64              // logged for the records of forwarded connections
}

// SlowScript describes a script that has run for busy-reply-threshold, or for reportAfter.
type SlowScript struct {
	Name     string // of the function, or the SHA-1 of the script
	Function bool
	Client   string // the caller's address
	Since    time.Time
}

// reportAfter is when a script is reported even if busy-reply-threshold is higher or 0.
const reportAfter = 5 * time.Second

// report makes the script visible in Health.
func (r *scriptRun) report() {
	const maxName = 128 // the name is stored in etcd and is a metric's label
	r.reported = true
	r.e.Health.SlowScript.Store(&SlowScript{Name: r.name[:min(len(r.name), maxName)], Function: r.function, Client: r.by.peer.Addr, Since: r.began})
}
