package changes

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"time"

	"github.com/redoubtdb/redoubt/snapshot/logread"
	"github.com/redoubtdb/redoubt/snapshot/logslice"
	"github.com/redoubtdb/redoubt/wal"
)

const (
	// maxReadAhead bounds the bytes of log that are searched for further keys to borrow.
	maxReadAhead = 256 << 20
	// minLinksAhead is the least value of heldKeys.ahead, from which it can grow again.
	minLinksAhead = 256
	// slowBorrowing is the delay of a stream that is worth telling the operator.
	slowBorrowing = time.Second
)

// heldKeys are the keys of a shard that a stream keeps in memory for values and deltas: the selected ones, and those
// that it has borrowed to compute them. It is charged for them.
type heldKeys struct {
	*logslice.Subset
	share share
	// ahead is how many bytes of links after an entry are looked at to borrow in advance.
	ahead int64
}

// Apply applies effects. It charges after each, because one unit can copy a large value many times.
//
// Errors: command.ErrBadEffect, *TooLargeError, ErrBusy.
func (h *heldKeys) Apply(effects []wal.Effect) error {
	for _, f := range effects {
		if err := h.Subset.Apply(f); err != nil {
			return err
		}
		if err := h.charge(); err != nil {
			return err
		}
	}
	return nil
}

// charge brings the share up to date. Borrowed keys only save time, so they go before the stream does.
func (h *heldKeys) charge() error {
	if h.share.account.budget == nil || h.share.set(h.MemoryUsed()) == nil {
		return nil
	}
	h.Shed()
	return h.share.set(h.MemoryUsed())
}

func (h *heldKeys) close() {
	h.Close()
	h.share.release()
}

func addLinks(links *logslice.Links, e *wal.Entry) error {
	return logslice.Effects(e, func(_ int, f wal.Effect) error { return links.Add(f) })
}

// borrowFor loads the keys that the entry after the base reads for the held ones, and that are not held.
func (r *shardReader) borrowFor(ctx context.Context, e *wal.Entry, to receiver) error {
	h := r.held
	if h == nil || r.filter.selector().All() {
		return nil
	}
	links := new(logslice.Links)
	if err := addLinks(links, e); err != nil {
		return err
	}
	h.Begin(links)
	if h.Missing(links) == nil {
		return nil
	}

	// The changes so far need not wait for the storage.
	if err := to.idle(ctx); err != nil {
		return err
	}
	began := time.Now()
	if h.BorrowedMemory() > r.o.Budget.quickMemory() {
		// Sources with unique names would otherwise pile up.
		h.Shed()
	}
	err := r.retry(ctx, func(ctx context.Context) error {
		if done, err := r.borrowAhead(ctx, e, links); done || err != nil {
			return err
		}
		return r.borrow(ctx, h.Missing(links), r.fetch)
	})
	if isOverBudget(err) {
		h.Shed()
		err = r.retry(ctx, func(ctx context.Context) error { return r.borrow(ctx, h.Missing(links), r.fetch) })
	}
	if err != nil {
		return fmt.Errorf("load the keys that entry %d reads: %w", e.Seq, err)
	}

	level, took := slog.LevelDebug, time.Since(began)
	if took >= slowBorrowing {
		level = slog.LevelInfo
	}
	r.source.cluster.Logger.Log(ctx, level, "loaded keys that a change reads and the filter excludes", "shard", r.entry.Number, "entry", e.Seq, "took", took)
	return nil
}

// borrowAhead also loads what later entries will read. A load may scan a whole snapshot, so a stream that made one for
// each of many such entries would never catch up. It reports false if there is nothing more to load, or too much.
func (r *shardReader) borrowAhead(ctx context.Context, e *wal.Entry, own *logslice.Links) (done bool, _ error) {
	h := r.held
	links, err := r.linksFrom(ctx, e, h.ahead)
	if err != nil {
		return false, err
	}
	loan := h.Missing(links)
	if loan.Size() == h.Missing(own).Size() {
		return false, nil
	}

	err = r.borrow(ctx, loan, r.fetchQuickly)
	if errors.Is(err, errNotQuick) {
		h.ahead = max(h.ahead/4, minLinksAhead)
		return false, nil
	}
	h.ahead = min(2*h.ahead, maxLinksAhead(r.o.Budget))
	return err == nil, err
}

func maxLinksAhead(b *Budget) int64 { return b.quickMemory() / 8 }

// linksFrom returns the links of an entry, and about so many bytes of those after it.
func (r *shardReader) linksFrom(ctx context.Context, e *wal.Entry, ahead int64) (*logslice.Links, error) {
	links := new(logslice.Links)
	if err := addLinks(links, e); err != nil {
		return nil, err
	}
	last := uint64(math.MaxUint64)
	if !r.follows() {
		last = r.tail
	}

	most, read := links.Size()+ahead, 0
	// Any part of the later entries will do. The reader reports what is wrong with one when it gets there.
	_, _ = r.log.Log.Read(ctx, e.Position(), last, func(later *wal.Entry, _ logread.Place) error {
		if links.Size() >= most || read >= maxReadAhead {
			return errStop
		}
		read += len(later.Payload)
		return addLinks(links, later)
	})
	return links, nil
}

// borrow adds a loan to the held keys.
func (r *shardReader) borrow(ctx context.Context, loan *logslice.Loan, fetch func(context.Context, *logslice.Set) (*fetched, error)) error {
	h := r.held
	if loan == nil {
		return nil
	}
	if err := h.share.set(h.MemoryUsed()); err != nil { // it may have shed keys
		return err
	}
	keys, err := fetch(ctx, loan.Set)
	if err != nil {
		return err
	}
	defer keys.close()

	ks, err := keys.load(ctx)
	if err != nil {
		return err
	}
	err = h.Borrow(loan, ks)
	ks.Close()
	keys.share.release()
	if err != nil {
		return err
	}
	return h.charge()
}
