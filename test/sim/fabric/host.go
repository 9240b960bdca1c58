package fabric

import (
	"context"
	"sync"
	"sync/atomic"
)

// Host is one process, from its start until it is killed. A restarted process is a new Host of the same name.
type Host struct {
	f      *Fabric
	name   string
	alive  context.Context
	kill   context.CancelFunc
	paused atomic.Pointer[chan struct{}] // closed at the end of the pause; nil: it runs
}

// Host starts a process.
func (f *Fabric) Host(name string) *Host {
	alive, kill := context.WithCancel(context.Background())
	return &Host{f: f, name: name, alive: alive, kill: kill}
}

// Name is what rules call the host.
func (h *Host) Name() string { return h.name }

// To is the route to another host.
func (h *Host) To(name string) Route { return Route{h.f, h.name, name} }

// Kill ends all communication of the process for good. What it has sent already still arrives.
func (h *Host) Kill() { h.kill() }

// Context ends when the host is killed.
func (h *Host) Context() context.Context { return h.alive }

// Pause approximates SIGSTOP until resume is called. Nothing leaves the host, and a goroutine that waits for
// input does not return, whatever its deadline. Goroutines that only wait for timers keep running: a
// process cannot stop some of its own goroutines.
func (h *Host) Pause() (resume func()) {
	over := make(chan struct{})
	h.paused.Store(&over)
	release := h.f.Add(Rule{From: h.name, Effect: Hold})
	return sync.OnceFunc(func() {
		h.paused.CompareAndSwap(&over, nil)
		close(over)
		release()
	})
}

// AwaitRunning returns once the host is not paused, or is killed.
func (h *Host) AwaitRunning() {
	if over := h.paused.Load(); over != nil {
		select {
		case <-*over:
		case <-h.alive.Done():
		}
	}
}

// Call sends a request from h to the host named to, runs serve there, and returns its answer. A request
// outlives its caller: serve may run after Call has returned an error. Errors: ErrRefused, ErrReset,
// ErrKilled and the context's.
func Call[T any](ctx context.Context, h *Host, to string, serve func() T) (answer T, err error) {
	h.AwaitRunning()
	defer h.AwaitRunning()
	if err := h.gaveUp(ctx); err != nil {
		return answer, err
	}
	route := h.To(to)
	request := message{route: route, due: route.Due()}
	switch err := request.arrive(ctx.Done(), h.alive.Done()); err {
	case nil:
	case errGaveUp:
		late := request
		h.f.abandoned.Go(func() {
			if late.arrive(h.f.closed, nil) == nil {
				serve()
			}
		})
		return answer, h.gaveUp(ctx)
	default:
		return answer, err
	}
	served := serve()
	reply := message{route: route.Reverse(), due: route.Reverse().Due()}
	switch err := reply.arrive(ctx.Done(), h.alive.Done()); err {
	case nil:
		return served, nil
	case errGaveUp:
		return answer, h.gaveUp(ctx)
	default:
		return answer, ErrReset
	}
}

// gaveUp is why a caller does not wait any longer; nil if it does.
func (h *Host) gaveUp(ctx context.Context) error {
	if h.alive.Err() != nil {
		return ErrKilled
	}
	return ctx.Err()
}
