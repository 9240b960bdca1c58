package s3segments

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
)

const (
	// maxDelete is how many keys one deletion takes.
	maxDelete = 1000
	// maxDeleteByVersion is lower, because the requests for all of those objects share the attempts.
	maxDeleteByVersion = 50
	// permitLife is for how long after asking the fence a deletion by version may be sent.
	permitLife = time.Minute
	// deletesInFlight is how many requests of one deletion are sent at once, where each object needs its own.
	deletesInFlight = 8
)

// Delete removes objects; that one is not there is no error.
func (s *Store) Delete(ctx context.Context, keys ...string) error {
	var errs []error
	size := maxDelete
	_, byVersion := s.backend.(versioned)
	if byVersion {
		size = maxDeleteByVersion
	}
	for batch := range slices.Chunk(keys, size) {
		err := s.deleteBatch(ctx, batch)
		if errs = append(errs, err); byVersion && (retryable(err) || errors.Is(err, errHeldBack)) {
			break
		}
	}
	return errors.Join(errs...)
}

// CheckDelete returns why objects cannot be deleted. key must not exist, so Delete alone may only read.
func (s *Store) CheckDelete(ctx context.Context, key string) error {
	b, byVersion := s.backend.(versioned)
	if err := s.Delete(ctx, key); err != nil || !byVersion {
		return err
	}
	err := s.do(ctx, "DeleteObjects", key, 0, func(ctx context.Context, _ *attempt) error { return b.removeVersion(ctx, s.prefix+key, "1") })
	if errors.Is(err, ErrNotFound) || errors.Is(err, ErrExists) {
		return nil
	}
	return err
}

func (s *Store) deleteBatch(ctx context.Context, keys []string) error {
	d := &deletion{prefix: s.prefix, fence: s.beforeDelete}
	for _, key := range keys {
		d.targets = append(d.targets, target{key: s.prefix + key})
	}
	what := keys[0]
	if len(keys) > 1 {
		what = fmt.Sprintf("%s and %d more", what, len(keys)-1)
	}
	return s.do(ctx, "DeleteObjects", what, 0, func(ctx context.Context, a *attempt) error {
		d.progress = func() { a.allow(s.timeout) }
		return s.backend.remove(ctx, d)
	})
}

// deletion is what the attempts at deleting some objects share.
type deletion struct {
	targets  []target
	prefix   string                      // the Store's
	fence    func(context.Context) error // Config.BeforeDelete
	progress func()                      // extends the attempt's time limit
}

type target struct {
	key, version string
	gone         bool
}

// permit asks the fence.
func (d *deletion) permit(ctx context.Context) error {
	if d.fence == nil {
		return nil
	}
	if err := d.fence(ctx); err != nil {
		return fmt.Errorf("%w: %w", errHeldBack, err)
	}
	return nil
}

// versioned is a backend whose ETag differs for each write, even of the same bytes.
type versioned interface {
	head(ctx context.Context, key string) (ObjectInfo, error)
	// removeVersion deletes an object if it has this ETag. Errors: ErrNotFound, and ErrExists if it has another.
	removeVersion(ctx context.Context, key, version string) error
}

// byVersion reads the objects' versions, then asks the fence, and then deletes only those versions. However long a
// request is delayed, it cannot delete what was written after the fence last held.
func (d *deletion) byVersion(ctx context.Context, b versioned) error {
	unread := d.each(func(t *target) error {
		if t.version != "" {
			return nil
		}
		info, err := b.head(ctx, t.key)
		t.version, t.gone = info.ETag, errors.Is(err, ErrNotFound)
		return err
	})
	if unread != nil && retryable(unread) {
		return unread
	}
	asked := time.Now()
	if err := d.permit(ctx); err != nil {
		return err
	}
	return cmp.Or(d.each(func(t *target) error {
		if t.version == "" {
			return nil
		}
		if max(time.Since(asked), time.Since(asked.Round(0))) > permitLife { // only the wall clock counts a suspension
			return errNoAnswer
		}
		err := b.removeVersion(ctx, t.key, t.version)
		t.gone = err == nil || errors.Is(err, ErrNotFound) || errors.Is(err, ErrExists)
		return err
	}), unread)
}

// each calls f for the targets that are not gone, and returns an error of one that remains. A failure that may pass
// ends the attempt. Any other, such as a legal hold, does not keep the other objects from being deleted.
func (d *deletion) each(f func(*target) error) error {
	var g errgroup.Group
	var passing atomic.Pointer[error]
	g.SetLimit(deletesInFlight)
	for i := range d.targets {
		g.Go(func() error {
			t := &d.targets[i]
			if t.gone || passing.Load() != nil {
				return nil
			}
			err := f(t)
			if err == nil || t.gone {
				d.progress()
				return nil
			}
			if err = fmt.Errorf("%s: %w", strings.TrimPrefix(t.key, d.prefix), named(err)); retryable(err) {
				passing.Store(&err)
			}
			return err
		})
	}
	err := g.Wait()
	return *cmp.Or(passing.Load(), &err)
}
