package memlimit

import (
	"runtime"
	"runtime/debug"
	"sync"
)

// The runtime cannot interrupt a goroutine that is returning pages to the system, which can take a second in a heap of
// gigabytes. A collection that starts meanwhile stops all other goroutines until then, including the one that renews
// the lease. That is the usual outcome of asking for one while debug.FreeOSMemory is still marking, because the request
// waits for just that moment. Code that runs in a node therefore uses Collect and Release. A collection that the runtime
// starts by itself can still fall into that time, if most of the heap's headroom is allocated during one Release.

// releasing is held exclusively during Release.
var releasing sync.RWMutex

// freeOSMemory is replaced in tests.
var freeOSMemory = debug.FreeOSMemory

// Collect runs a garbage collection, after any Release that is in progress.
func Collect() {
	releasing.RLock()
	defer releasing.RUnlock()
	runtime.GC()
}

// Release runs a garbage collection, and returns the free pages of Go's heap to the system.
func Release() {
	releasing.Lock()
	defer releasing.Unlock()
	freeOSMemory()
}
