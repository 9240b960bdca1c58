package relay

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/internal/net/backoff"
)

const (
	// quietFor is how long nothing has passed when a client is taken to be between two commands.
	quietFor = 5 * time.Millisecond
	// drainStep is how often Drain looks.
	drainStep = 2 * time.Millisecond
)

// conversation is one client's, with whatever nodes it talks to.
type conversation struct {
	up          atomic.Pointer[uplink] // to the present one; nil: it waits for one
	said, heard atomic.Int64           // Unix ns when the client, and the node, have said something last
	drained     atomic.Bool            // Drain has closed up
}

func (v *conversation) says()  { v.said.Store(time.Now().UnixNano()) }
func (v *conversation) hears() { v.heard.Store(time.Now().UnixNano()) }

// quiet tells whether the client has been answered.
func (v *conversation) quiet(now time.Time) bool {
	said, heard := v.said.Load(), v.heard.Load()
	return heard >= said && now.UnixNano()-max(said, heard) > int64(quietFor)
}

// Drain ends conversations before Close does, each when the client has its answer, so that few clients
// notice more than that they have to connect again. New ones are not accepted. It returns when all are over, or
// ctx ends.
func (r *Relay) Drain(ctx context.Context) error {
	if r.cfg.Listener != nil {
		if err := r.cfg.Listener.Close(); err != nil && !errors.Is(err, net.ErrClosed) {
			return err
		}
	}
	for {
		now := time.Now()
		r.mu.Lock()
		left := len(r.talking)
		for v := range r.talking {
			if up := v.up.Load(); up != nil && v.quiet(now) {
				v.drained.Store(true)
				(*up).Close()
			}
		}
		r.mu.Unlock()
		if left == 0 {
			return nil
		}
		if err := backoff.Sleep(ctx, drainStep); err != nil {
			return err
		}
	}
}

// begin and end keep the conversations that Drain looks at.
func (r *Relay) begin() *conversation {
	v := &conversation{}
	v.says()
	r.mu.Lock()
	defer r.mu.Unlock()
	r.talking[v] = struct{}{}
	return v
}

func (r *Relay) end(v *conversation) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.talking, v)
}
