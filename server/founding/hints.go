package founding

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/internal/sys/cadence"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/member"
	"github.com/redoubtdb/redoubt/server/roster"
	"github.com/redoubtdb/redoubt/server/timing"
)

// A machine reads the bucket's hints every hintsEvery, and every searchEvery while it has no quorum.
const (
	hintsEvery  = time.Minute
	searchEvery = 2 * time.Second
)

// HintCache exchanges hints through the bucket in the background, so that an outage of S3 delays no check.
type HintCache struct {
	Bucket Bucket
	Clock  *member.Clock

	last    atomic.Pointer[Hints]
	failure atomic.Pointer[error]
	beating sync.Mutex // an earlier heartbeat must not overwrite a later one
	beater  Beater
}

// Get returns the last hints, or why there are none yet.
func (h *HintCache) Get() (Hints, error) {
	if hints := h.last.Load(); hints != nil {
		return *hints, nil
	}
	if err := h.failure.Load(); err != nil {
		return Hints{}, *err
	}
	return Hints{}, errors.New("no answer yet")
}

// Run reads the hints until ctx ends. If state is that of a machine that has moved, it also announces the address.
func (h *HintCache) Run(ctx context.Context, state home.State, hasQuorum func() bool) {
	for read := (time.Time{}); ; {
		limited, cancel := context.WithTimeout(ctx, timing.ChangeTimeout)
		if time.Since(read) > hintsEvery || !hasQuorum() {
			if err := h.read(limited); err != nil {
				h.failure.Store(&err)
			} else {
				read = time.Now()
			}
		}
		if state.Moved && h.Bucket.Announce(limited, state.Self) == nil {
			state.Moved = false
		}
		if cancel(); cadence.Sleep(ctx, searchEvery) != nil {
			return
		}
	}
}

func (h *HintCache) read(ctx context.Context) error {
	hints, err := h.Bucket.Hints(ctx)
	if err != nil {
		return err
	}
	for _, beat := range hints.Heartbeats {
		h.Clock.Learn(beat.Clock)
	}
	h.last.Store(&hints)
	return nil
}

// Beat writes a heartbeat that outdates every existing copy of the leader's data. It needs the previous one, which may
// outdate that data itself.
func (h *HintCache) Beat(ctx context.Context, v roster.View, leader roster.Machine) error {
	h.beating.Lock()
	defer h.beating.Unlock()
	if _, err := h.Get(); err != nil {
		return err
	}
	own, _ := v.MemberOf(leader)
	notAdvanced := h.Clock.Advance(own.ID)
	if errors.Is(notAdvanced, member.ErrStale) {
		return notAdvanced
	}
	// A full disk does not silence a quorum that still works.
	return errors.Join(notAdvanced, h.beater.Beat(ctx, h.Bucket, v, h.Clock.Known()))
}

// Yield notes that another machine leads, and may continue the heartbeat under another key.
func (h *HintCache) Yield() {
	h.beating.Lock()
	defer h.beating.Unlock()
	h.beater = Beater{}
}
