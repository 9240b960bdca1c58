// Package bubble runs a test under virtual time. Use it instead of calling package synctest's Test directly.
//
// The Go runtime fires all timers of a bubble in one context of the race detector. If two threads do that at once,
// the process can crash (https://go.dev/issue/78156). So with the race detector, the process has one processor while
// any bubble exists. The detector looks for missing synchronization, and needs no parallelism to find it.
package bubble

import (
	"runtime"
	"sync"
	"testing"
	"testing/synctest"
)

// Test runs f in a new bubble.
func Test(t *testing.T, f func(*testing.T)) {
	t.Helper()
	if raceEnabled {
		enter()
		defer leave()
	}
	synctest.Test(t, f)
}

// Parallel replaces t.Parallel before Test, in a package that also has parallel tests in real time. With the race
// detector it does nothing. Those tests would share one processor with a bubble that never idles, and miss their deadlines.
func Parallel(t *testing.T) {
	if !raceEnabled {
		t.Parallel()
	}
}

var bubbles struct {
	sync.Mutex
	count      int
	processors int // GOMAXPROCS outside bubbles
}

func enter() {
	bubbles.Lock()
	defer bubbles.Unlock()
	if bubbles.count++; bubbles.count == 1 {
		bubbles.processors = runtime.GOMAXPROCS(1)
	}
}

func leave() {
	bubbles.Lock()
	defer bubbles.Unlock()
	if bubbles.count--; bubbles.count == 0 {
		runtime.GOMAXPROCS(bubbles.processors)
	}
}
