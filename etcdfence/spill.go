package etcdfence

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/wal"
)

const (
	// An upload has stalled after spillStall, plus a second for every spillRate bytes of payload. All later writes
	// wait meanwhile, and a pop among them loses its element if its client gives up. A worker commonly waits 5 s,
	// of which it has blocked for 2 s.
	spillStall = time.Second
	spillRate  = 8 << 20
	// spillPoll is how often an upload is checked for a stall or an outage.
	spillPoll = 50 * time.Millisecond
)

// errSpillAbandoned ends an upload whose entry is stored in pieces instead.
var errSpillAbandoned = errors.New("etcdfence: upload abandoned")

// stageLarge spills e. If object storage is unavailable, fails or stalls, or has not worked since an earlier
// upload did so, e is cut into pieces instead, provided that they may be written. Otherwise it waits for object storage.
func (t *Term) stageLarge(ctx context.Context, e *wal.Entry, limit int64) (*stagedEntry, error) {
	split := splitter{t: t, e: e, limit: limit}
	var b backoff.Backoff
	for {
		if t.avoidsUploads() && split.try() {
			return split.staged, nil
		}
		ref, err := t.spill(ctx, e, split.try)
		switch {
		case err == nil:
			t.abandoned = 0
			return t.newStaged(e, wal.EncodeRef(nil, e, ref), nil), nil
		case ctx.Err() == nil && split.try():
			t.abandoned = e.Seq
			return split.staged, nil
		}
		t.s.log.Warn("cannot upload a large entry to object storage, retrying", "seq", e.Seq, "bytes", len(e.Payload), "err", err)
		if cause := backoff.Sleep(ctx, b.Next()); cause != nil {
			return nil, t.ended(cause, fmt.Sprintf("append: store entry %d of %d bytes: %v", e.Seq, len(e.Payload), err))
		}
	}
}

// spill uploads e once. While the upload is stalled or uploads are avoided, it
// polls abandon, and cancels the upload when that returns true.
func (t *Term) spill(ctx context.Context, e *wal.Entry, abandon func() bool) (wal.Ref, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var ref wal.Ref
	done := make(chan error, 1)
	go func() {
		var err error
		ref, err = t.s.o.Spill.Spill(ctx, e)
		done <- err
	}()
	stalled := time.Now().Add(t.s.tune.spillStall + time.Duration(len(e.Payload)/spillRate)*time.Second)
	poll := time.NewTicker(spillPoll)
	defer poll.Stop()
	for {
		select {
		case err := <-done:
			return ref, err
		case now := <-poll.C:
			if (now.After(stalled) || t.avoidsUploads()) && abandon() {
				cancel()
				<-done
				return wal.Ref{}, errSpillAbandoned
			}
		}
	}
}

// avoidsUploads reports whether a large entry should go into etcd without waiting for an upload. t.stageMu is held.
//
// A store that hangs reports an outage only when a request times out, so an abandoned upload counts too. Its entry
// is then in the head, and so the sealer finds out when uploads work again, while no write waits for it.
func (t *Term) avoidsUploads() bool {
	if t.Sealed().Seq < t.abandoned {
		return true
	}
	s, ok := t.s.o.Spill.(interface{ Unavailable() bool })
	return ok && s.Unavailable()
}
