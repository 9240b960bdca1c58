// Package timing has the periods and time limits that the parts of a server share, and [Retry], with which they wait.
//
// Every request to etcd or the bucket needs a limit, because a silent peer would otherwise stop the loop that asks it.
// A limit that only one part uses is declared there.
package timing

import "time"

const (
	// Tick is the period of a supervisor's check, and the unit of most other periods.
	Tick = time.Second
	// FastTick replaces Tick while the machine is not ready.
	FastTick = 300 * time.Millisecond
	// MeasureEvery is the period of a machine's measurements.
	MeasureEvery = 3 * time.Second
	// BucketEvery is the pause after a successful read of the bucket.
	BucketEvery = 20 * time.Second

	// EtcdTimeout bounds one request to etcd.
	EtcdTimeout = 3 * time.Second
	// ChangeTimeout bounds a change that takes several, or a request to the bucket.
	ChangeTimeout = 15 * time.Second
)
