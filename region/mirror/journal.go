package mirror

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/wal"
)

// keptNumbers is how many catalogs, and how many copies of the control plane's state, are kept.
const keptNumbers = 10

// turn is a mutex whose waiters can give up. It has a capacity of 1.
type turn chan struct{}

func (t turn) take(ctx context.Context) error {
	select {
	case t <- struct{}{}:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func (t turn) release() { <-t }

// journal is a bucket's sequence of catalogs. It is safe for concurrent use.
type journal struct {
	store *s3segments.Store

	turn   turn
	newest Catalog   // Number 0: there is none. Its maps are never changed.
	listed time.Time // when the listing began that showed it

	unstaging turn
	unstaged  string // the last folder whose objects were stored
}

func openJournal(store *s3segments.Store) *journal {
	return &journal{store: store, turn: make(turn, 1), unstaging: make(turn, 1)}
}

// read returns a catalog that was the newest at most maxAge before the call.
func (j *journal) read(ctx context.Context, maxAge time.Duration) (Catalog, error) {
	since := time.Now().Add(-maxAge)
	if err := j.turn.take(ctx); err != nil {
		return Catalog{}, err
	}
	defer j.turn.release()
	if j.listed.After(since) {
		return j.newest, nil
	}
	_, err := j.refresh(ctx)
	return j.newest, err
}

// refresh finds the newest catalog, and returns the numbers of all.
func (j *journal) refresh(ctx context.Context) ([]uint64, error) {
	began := time.Now()
	j.listed = time.Time{}
	all, err := listNumbers(ctx, j.store, catalogPrefix)
	if err != nil {
		return nil, err
	}
	if n := last(all); n == 0 {
		j.newest = Catalog{}
	} else if n != j.newest.Number {
		c, err := j.fetch(ctx, n)
		if err != nil {
			return nil, err
		}
		j.newest = c
	}
	j.listed = began
	return all, nil
}

// fetch reads one catalog. A damaged one is never skipped, because it may have been a fence.
func (j *journal) fetch(ctx context.Context, n uint64) (c Catalog, _ error) {
	key := numbered(catalogPrefix, n)
	b, err := j.store.Get(ctx, key)
	if err == nil {
		c, err = parseCatalog(b, n)
	}
	if errors.Is(err, wal.ErrCorrupt) {
		return c, fmt.Errorf("%s is damaged. Restore it or, unless that bucket was recovered or promoted, delete it to continue from the previous catalog: %w", j.store.URL(key), err)
	} else if err != nil {
		return c, fmt.Errorf("%s: %w", j.store.URL(key), err)
	}
	return c, nil
}

// renew stores a catalog that was read earlier under the next number, if its object has become damaged or unreadable.
func (j *journal) renew(ctx context.Context, c Catalog) (damaged bool, _ error) {
	stored, err := j.fetch(ctx, c.Number)
	if err == nil && bytes.Equal(encode(stored), encode(c)) || err != nil && !errors.Is(err, wal.ErrCorrupt) && !errors.Is(err, s3segments.ErrUnreadable) {
		return false, err
	}
	c.Number++
	if err := j.append(ctx, c); !errors.Is(err, s3segments.ErrExists) {
		return true, err
	}
	return true, nil // a later one has replaced it
}

// update appends a catalog if change makes a difference. change is called again after a conflict. So whatever it reads
// is newer than the catalog that it replaces.
func (j *journal) update(ctx context.Context, maxAge time.Duration, change func(*Catalog) error) error {
	for ; ; maxAge = 0 {
		was, err := j.read(ctx, maxAge)
		if err != nil {
			return err
		}
		next := was
		next.Pending, next.Staged = nil, nil
		if err := change(&next); err != nil || bytes.Equal(encode(next), encode(was)) {
			return err
		}
		if was.Pending != nil {
			if err := was.Pending.store(ctx, j.store); err != nil {
				return err
			}
		}
		if err := j.unstage(ctx, was); err != nil {
			return err
		}
		next.Format, next.Number = catalogFormat, was.Number+1
		if err := j.append(ctx, next); !errors.Is(err, s3segments.ErrExists) {
			return err
		}
	}
}

// unstage stores the objects that a catalog has committed, once for all goroutines.
func (j *journal) unstage(ctx context.Context, c Catalog) error {
	if c.Staged == nil {
		return nil
	}
	if err := j.unstaging.take(ctx); err != nil {
		return err
	}
	defer j.unstaging.release()
	if j.unstaged != c.Staged.Folder {
		if err := c.Staged.store(ctx, j.store); err != nil {
			return err
		}
		j.unstaged = c.Staged.Folder
	}
	return nil
}

// append stores a catalog. Error: s3segments.ErrExists if its number was taken.
func (j *journal) append(ctx context.Context, c Catalog) error {
	if err := j.turn.take(ctx); err != nil {
		return err
	}
	defer j.turn.release()
	if c.Number != j.newest.Number+1 {
		return s3segments.ErrExists
	}
	j.listed = time.Time{}
	if err := j.store.Put(ctx, numbered(catalogPrefix, c.Number), encode(c), s3segments.PutOptions{IfNoneMatch: true}); err != nil {
		return err
	}
	j.newest = c
	all, err := j.refresh(ctx)
	if err == nil && last(all) >= c.Number+keptNumbers {
		return s3segments.ErrExists // the number may have been free only because it was pruned
	}
	prune(ctx, j.store, catalogPrefix, all)
	return err
}

func numbered(prefix string, n uint64) string { return fmt.Sprintf("%s%020d", prefix, n) }

// listNumbers returns the numbered objects in ascending order.
func listNumbers(ctx context.Context, store *s3segments.Store, prefix string) (all []uint64, err error) {
	err = store.List(ctx, prefix, func(o s3segments.ObjectInfo) error {
		if n, err := strconv.ParseUint(strings.TrimPrefix(o.Key, prefix), 10, 64); err == nil && o.Key == numbered(prefix, n) {
			all = append(all, n)
		}
		return nil
	})
	return all, err
}

// last returns the zero value for an empty slice.
func last[T any](all []T) (v T) {
	if len(all) > 0 {
		v = all[len(all)-1]
	}
	return v
}

// prune deletes old objects in batches.
func prune(ctx context.Context, store *s3segments.Store, prefix string, all []uint64) {
	if len(all) < 2*keptNumbers {
		return
	}
	var old []string
	for _, n := range all[:len(all)-keptNumbers] {
		old = append(old, numbered(prefix, n))
	}
	_ = store.Delete(ctx, old...) // the destination may forbid deletions, and the next writer tries again
}
