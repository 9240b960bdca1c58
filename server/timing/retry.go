package timing

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/server/roster"
)

const (
	retryEvery = 250 * time.Millisecond
	// reportAfter is how long a wait is silent.
	reportAfter = 3 * time.Second
)

// Retry calls try until it succeeds, returns a Refusal, or the timeout has passed. It reports each new reason for a
// long wait, unless report is nil.
func Retry(ctx context.Context, timeout time.Duration, report func(why string), try func(context.Context) error) error {
	limited, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var last error
	for began, reported := time.Now(), ""; ; {
		err := try(limited)
		if err == nil || roster.IsRefusal(err) {
			return err
		}
		if last == nil || limited.Err() == nil {
			last = err
		}
		if backoff.Sleep(limited, retryEvery) != nil {
			return cmp.Or(ctx.Err(), fmt.Errorf("gave up after %v: %w", timeout, last))
		}
		if report != nil && last.Error() != reported && time.Since(began) > reportAfter {
			reported = last.Error()
			report(reported)
		}
	}
}
