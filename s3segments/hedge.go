package s3segments

import (
	"context"
	"time"
)

// hedgeAfter is the least time after which an upload counts as late. It leaves the second upload half of patience.
const hedgeAfter = patience / 2

// hedger starts a second upload when one is late. Object stores have rare slow requests, and another request for the same
// object is usually quick. The zero value is ready, for one goroutine.
type hedger struct {
	usual time.Duration // what the last successful upload took
}

// run calls upload, and once more concurrently if that is late. It returns nil if either call succeeds before the first
// fails, and otherwise the first call's error. Both calls have ended by then.
func (h *hedger) run(ctx context.Context, upload func(context.Context) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	// If all uploads are slow, a second one would only take bandwidth from the first.
	late := time.NewTimer(max(hedgeAfter, 2*h.usual))
	defer late.Stop()
	var second struct {
		succeeded bool
		took      time.Duration
	}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		select {
		case <-late.C:
		case <-ctx.Done():
			return
		}
		began := time.Now()
		if upload(ctx) == nil {
			second.succeeded, second.took = true, time.Since(began)
			cancel()
		}
	}()

	began := time.Now()
	err := upload(ctx)
	took := time.Since(began)
	cancel()
	<-ended

	switch {
	case second.succeeded:
		h.usual = second.took
	case err == nil:
		h.usual = took
	default:
		return err
	}
	return nil
}
