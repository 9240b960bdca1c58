package bubble

import (
	"runtime"
	"sync"
	"testing"
	"time"
)

// A timer that is already due fires on the thread that reads it. In a plain bubble, this crashes the race detector.
func TestTimersFireConcurrently(t *testing.T) {
	before := runtime.GOMAXPROCS(0)
	Test(t, func(*testing.T) {
		var wg sync.WaitGroup
		for range 8 {
			wg.Go(func() {
				for range 20_000 {
					<-time.After(0)
				}
			})
		}
		wg.Wait()
	})
	if after := runtime.GOMAXPROCS(0); after != before {
		t.Errorf("GOMAXPROCS is %d after the bubble, and was %d", after, before)
	}
}
