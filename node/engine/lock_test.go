package engine

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// Whoever takes short turns waits for a turn or two of those who take long ones,
// however many those are.
func TestShortBatchesDoNotWaitForAllLongOnes(t *testing.T) {
	const crowd, tries = 40, 25
	var (
		lock fairLock
		long atomic.Int64 // turns of the crowd
		stop atomic.Bool
		wg   sync.WaitGroup
	)
	for range crowd {
		wg.Go(func() {
			for !stop.Load() {
				lock.take(true)
				long.Add(1)
				for start := time.Now(); time.Since(start) < 2*time.Millisecond; {
				}
				lock.release(true)
			}
		})
	}
	testenv.Eventually(t, testenv.Patience, "the crowd to take turns", func(context.Context) error {
		if n := long.Load(); n < 2*crowd {
			return fmt.Errorf("%d turns", n)
		}
		return nil
	})
	var waited []int64
	for range tries {
		before := long.Load()
		lock.take(false)
		waited = append(waited, long.Load()-before)
		lock.release(false)
	}
	stop.Store(true)
	wg.Wait()
	// The median: now and then the scheduler keeps this goroutine from asking.
	slices.Sort(waited)
	if median := waited[tries/2]; median > 3 {
		t.Errorf("a short turn had to wait for %d long ones (of all tries: %v)", median, waited)
	}
}
