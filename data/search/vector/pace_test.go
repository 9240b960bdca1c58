package vector

import "testing"

// With one processor left, other work is admitted only because long work gives it up between time slices.
func TestLongWorkTakesTurns(t *testing.T) {
	for range cap(processors) - 1 {
		processors <- struct{}{}
		defer func() { <-processors }()
	}
	var long pacer
	long.start(t.Context())
	defer long.stop()
	done := make(chan struct{})
	go func() {
		defer close(done)
		var short pacer
		short.start(t.Context())
		short.stop()
	}()
	for {
		select {
		case <-done:
			return
		default:
			long.spend(stepCost)
		}
	}
}
