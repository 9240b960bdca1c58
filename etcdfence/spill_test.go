package etcdfence

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/test/testenv"
	"github.com/redoubtdb/redoubt/wal"
	format "github.com/redoubtdb/redoubt/wal/level"
)

// abandonUpload appends a large entry whose upload stalls. Later uploads would succeed, and never count as stalled.
func (o *outage) abandonUpload() wal.Position {
	o.Helper()
	o.store.hangs.Store(true)
	o.s.tune.spillStall = 0
	at := o.appendBig()

	o.store.hangs.Store(false)
	o.store.set(nil)
	o.s.tune.spillStall = time.Hour
	return at
}

// wantUploads appends a large entry, and checks how many uploads that takes.
func (o *outage) wantUploads(want int64, when string) {
	o.Helper()
	before := o.store.uploads.Load()
	o.appendBig()
	if got := o.store.uploads.Load() - before; got != want {
		o.Fatalf("%s, a large entry took %d uploads, want %d", when, got, want)
	}
}

func TestUploadsResumeOnceTheAbandonedEntryIsSealed(t *testing.T) {
	o := newOutage(t, 0)
	o.append(o.term, "one")
	earlier := o.term.Tail()
	abandoned := o.abandonUpload()
	o.wantUploads(0, "after an abandoned upload")

	o.trim(o.term, earlier)
	o.wantUploads(0, "after a segment that may predate the stall")

	o.trim(o.term, abandoned)
	o.wantUploads(1, "after the segment with the abandoned entry")
	o.wantCounted(o.term)
}

func TestFailedUploadCountsAsAbandoned(t *testing.T) {
	o := newOutage(t, 0)
	o.wantUploads(1, "at first")
	o.wantUploads(0, "after a failed upload")
}

// An entry that cannot go into etcd is still uploaded, and its success ends the diversion.
func TestEntryWithoutPiecesIsUploadedAfterAnAbandonedOne(t *testing.T) {
	const headLimit = 10_000
	for name, c := range map[string]struct{ level, size int }{
		"too large for the head": {format.Pieces, headLimit},
		"level without pieces":   {format.Pieces - 1, len(bigPayload)},
	} {
		t.Run(name, func(t *testing.T) {
			o := newOutage(t, headLimit)
			o.abandonUpload()
			e := next(o.term, incompressible(c.size))
			e.Level = c.level
			o.ok(o.term.Append(o.ctx(), e))
			o.wantPieces(bigPieces)
			o.wantUploads(1, "after a successful upload")
		})
	}
}

// An entry that lacked room for its pieces takes it as soon as there is some, without a stall of its own.
func TestUploadAfterAnAbandonedOneEndsWhenThePiecesFit(t *testing.T) {
	o := newOutage(t, 0)
	o.abandonUpload()
	o.store.hangs.Store(true)
	setQuota := func(quota int64) {
		o.term.mu.Lock()
		defer o.term.mu.Unlock()
		o.term.space.Quota = quota
	}
	setQuota(1000)

	done := make(chan error, 1)
	go func() { done <- o.term.Append(o.ctx(), nextInPieces(o.term, bigPayload)) }()
	testenv.Eventually(t, testenv.Patience, "the second upload", func(context.Context) error {
		if o.store.uploads.Load() < 2 {
			return errors.New("not yet")
		}
		return nil
	})
	setQuota(1 << 30)
	o.ok(<-done)
	o.wantPieces(2 * bigPieces)
}
