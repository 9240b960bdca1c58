package memlimit

import (
	"runtime/debug"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/test/testenv"
)

func TestNoCollectionStartsDuringARelease(t *testing.T) {
	const forced = "/gc/cycles/forced:gc-cycles"
	var first atomic.Bool
	begun, resume := make(chan struct{}), make(chan struct{})
	freeOSMemory = func() {
		if first.CompareAndSwap(false, true) {
			close(begun)
			<-resume
		}
		debug.FreeOSMemory()
	}
	defer func() { freeOSMemory = debug.FreeOSMemory }()

	var calls sync.WaitGroup
	before := runtimeMetric(forced)
	calls.Go(Release)
	<-begun
	calls.Go(Collect)
	calls.Go(Release)
	time.Sleep(testenv.QuietPeriod)
	if n := runtimeMetric(forced) - before; n != 0 {
		t.Errorf("%d collections ran during the release", n)
	}

	close(resume)
	calls.Wait()
	if n := runtimeMetric(forced) - before; n != 3 {
		t.Errorf("%d collections ran in all, want 3", n)
	}
}
