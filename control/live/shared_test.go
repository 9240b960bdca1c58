package live

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/test/bubble"
)

// Half of the viewers give up before each answer, and every answer is a failure.
func TestCostDoesNotGrowWithViewers(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		var reads atomic.Int64
		s := shared[int]{fresh: time.Second, within: time.Second, read: func(ctx context.Context) (int, error) {
			reads.Add(1)
			<-ctx.Done()
			return 0, ctx.Err()
		}}
		var viewers sync.WaitGroup
		end := time.Now().Add(10 * time.Second)
		for i := range 50 {
			viewers.Go(func() {
				for ; time.Now().Before(end); time.Sleep(30 * time.Millisecond) {
					ctx, cancel := context.WithTimeout(t.Context(), time.Duration(i%2)*time.Minute)
					_, _ = s.get(ctx)
					cancel()
				}
			})
		}
		viewers.Wait()
		s.close()
		if _, err := s.get(t.Context()); reads.Load() != 5 || !errors.Is(err, errClosed) {
			t.Errorf("%d readings in ten seconds; after the end: %v", reads.Load(), err)
		}
	})
}
