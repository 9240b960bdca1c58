package switchover

import (
	"context"
	"log/slog"
	"time"
)

// warnEvery is how often a loop logs a failure that lasts.
const warnEvery = 30 * time.Second

// loop repeats one task.
type loop struct {
	log     *slog.Logger
	failure string // the message to log
	woken   chan struct{}
}

func newLoop(log *slog.Logger, failure string) *loop {
	return &loop{log: log, failure: failure, woken: make(chan struct{}, 1)}
}

// wake ends the current pause, or the next one.
func (l *loop) wake() {
	select {
	case l.woken <- struct{}{}:
	default:
	}
}

// run calls task, and pauses for as long as it says, until ctx ends.
func (l *loop) run(ctx context.Context, task func() (time.Duration, error)) {
	var warned time.Time
	for ctx.Err() == nil {
		pause, err := task()
		switch {
		case err == nil:
			warned = time.Time{}
		case ctx.Err() == nil && !overtaken(err) && time.Since(warned) > warnEvery:
			l.log.Warn(l.failure, "err", err)
			warned = time.Now()
		}
		select {
		case <-time.After(pause):
		case <-l.woken:
		case <-ctx.Done():
		}
	}
}
