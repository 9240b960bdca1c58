package vector

import (
	"context"
	"runtime"
	"time"
)

const (
	timeSlice = 250 * time.Microsecond

	// Work is counted in bytes of vectors read. The clock is read once per checkInterval.
	checkInterval = 128 << 10
	stepCost      = 256 // of a heap operation, a filter lookup or a similar step
)

// processors admits searches and builders of all indexes to all processors but one. Yielding alone is not enough:
// while every processor has a runnable goroutine, Go polls the network only every 10 ms.
var processors = make(chan struct{}, max(1, runtime.GOMAXPROCS(0)-1))

// A pacer divides long work into time slices, which take turns on the admitted processors. The work must not block
// between start and stop, except on Index.mu.
type pacer struct {
	ctx      context.Context
	err      error // of ctx; the work must end soon after it is set
	admitted bool
	since    time.Time
	work     int
}

func (p *pacer) start(ctx context.Context) {
	*p = pacer{ctx: ctx, err: ctx.Err()}
	p.acquire()
}

func (p *pacer) acquire() {
	select {
	case processors <- struct{}{}:
		p.admitted, p.since = true, time.Now()
	case <-p.ctx.Done():
		p.err = p.ctx.Err()
	}
}

func (p *pacer) stop() {
	if p.admitted {
		p.admitted = false
		<-processors
	}
}

func (p *pacer) spend(work int) {
	if p.work += work; p.work >= checkInterval {
		p.check()
	}
}

func (p *pacer) check() {
	p.work = 0
	if p.err = p.ctx.Err(); p.err == nil && time.Since(p.since) >= timeSlice {
		p.stop()
		runtime.Gosched()
		p.acquire()
	}
}
