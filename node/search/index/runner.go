package index

import (
	"context"
	"errors"
	"runtime"
	"sync"
	"time"
)

// Work is counted in units of about 20 ns.
const (
	// WorkSlice is the work between two pauses, and the most that is done under one hold of the engine's lock.
	WorkSlice = 10_000

	visitWork    = 4  // of looking at a document
	bytesPerWork = 32 // of a bitmap or a value that is read
)

// ErrLong is the error of a Brief runner whose search takes more than one slice of work.
var ErrLong = errors.New("the search is too long to run under the lock")

// A Runner paces one search. After its first error all work is cut short.
type Runner struct {
	ctx      context.Context
	lock     sync.Locker // nil: the engine's lock is held throughout
	brief    bool
	admitted bool // it has a place in processors
	idle     bool // see Idle
	work     int
	err      error

	loaded  int                         // bytes of documents
	onLarge func(context.Context) error // see OnLarge; nil: it has been called, or there is none
}

// largeLoad is how many bytes of documents a search may load without a turn.
const largeLoad = 256 << 10

// OnLarge makes a background runner call wait once, when its search turns out to load many documents.
func (r *Runner) OnLarge(wait func(context.Context) error) { r.onLarge = wait }

// noteLoaded follows a step that has loaded so many bytes. The engine's lock is not held by a background runner.
func (r *Runner) noteLoaded(bytes int) {
	r.loaded += bytes
	if wait := r.onLarge; wait != nil && r.loaded > largeLoad && r.err == nil {
		r.onLarge = nil
		r.Close()
		r.Fail(wait(r.ctx))
	}
}

// Brief is for a caller that holds the engine's lock, and will try again without it after ErrLong.
func Brief() *Runner { return &Runner{ctx: context.Background(), brief: true} }

// InPlace is for a caller that must hold the engine's lock throughout.
func InPlace(ctx context.Context) *Runner { return &Runner{ctx: ctx} }

// Background is for a caller that does not hold the engine's lock. It must call Close.
func Background(ctx context.Context, lock sync.Locker) *Runner { return &Runner{ctx: ctx, lock: lock} }

// processors leaves one processor to the rest of the server, however many searches run. They take turns by slices.
var processors = make(chan struct{}, max(1, runtime.GOMAXPROCS(0)-1))

// Close gives up the runner's processor.
func (r *Runner) Close() {
	if r.admitted {
		r.admitted = false
		<-processors
	}
}

// Err is why the search must end, or nil.
func (r *Runner) Err() error { return r.err }

// Fail ends the search with err, unless that is nil or the search has ended already.
func (r *Runner) Fail(err error) {
	if r.err == nil {
		r.err = err
	}
}

// Spend accounts for work, and reports whether the search may continue. It may pause.
func (r *Runner) Spend(work int) bool {
	if r.work += work; r.work > WorkSlice && r.err == nil {
		r.pause()
	}
	return r.err == nil
}

const idleTime = 5 * time.Millisecond

// Idle makes the next pause of a background runner longer, because it is polling.
func (r *Runner) Idle() { r.idle = true }

func (r *Runner) pause() {
	r.work = 0
	if r.Fail(context.Cause(r.ctx)); r.brief {
		r.Fail(ErrLong)
	}
	if r.lock == nil {
		return
	}
	r.Close()
	if runtime.Gosched(); r.idle {
		r.idle = false
		time.Sleep(idleTime)
	}
	select {
	case processors <- struct{}{}:
		r.admitted = true
	case <-r.ctx.Done():
		r.Fail(context.Cause(r.ctx))
	}
}

// Locked runs one step under the engine's lock, unless the search has ended. fn returns its work, and must not call Spend.
func (r *Runner) Locked(fn func() (work int)) bool { return r.Spend(r.locked(fn)) }

func (r *Runner) locked(fn func() int) int {
	if r.lock != nil {
		r.Close()
		r.lock.Lock()
		defer r.lock.Unlock()
	}
	if r.Fail(context.Cause(r.ctx)); r.err != nil {
		return 0
	}
	return fn()
}

// Context ends when the search must.
func (r *Runner) Context() context.Context { return r.ctx }

// Long announces work that the runner cannot count, and reports whether the search may continue.
func (r *Runner) Long() bool {
	if r.brief {
		r.Fail(ErrLong)
	}
	return r.err == nil
}

// selfPaced runs long work that does its own pacing.
func (r *Runner) selfPaced(fn func(context.Context) error) {
	if r.Long() {
		r.Close()
		err := fn(r.ctx)
		r.Fail(context.Cause(r.ctx))
		r.Fail(err)
	}
}
