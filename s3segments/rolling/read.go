package rolling

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"github.com/redoubtdb/redoubt/s3segments"
)

// maxListings bounds the attempts at a value whose objects are deleted after they were listed.
const maxListings = 3

// Read returns a value. Error: s3segments.ErrNotFound.
func Read(ctx context.Context, store *s3segments.Store, name string) ([]byte, error) {
	return new(Poller).Read(ctx, store, name)
}

// Read returns a value that is at least as new as the listing. Error: s3segments.ErrNotFound.
func (l Listing) Read(ctx context.Context, name string) ([]byte, error) {
	_, body, err := l.read(ctx, name)
	return body, err
}

func (l Listing) read(ctx context.Context, name string) (key string, body []byte, err error) {
	for range maxListings {
		v, listed := l.values[name]
		if !listed {
			return "", nil, fmt.Errorf("%s: %w", name, s3segments.ErrNotFound)
		}
		if key, err = v.current(ctx, l.store); err == nil {
			body, err = l.store.Get(ctx, key)
		}
		if !errors.Is(err, s3segments.ErrNotFound) {
			return key, body, err
		}
		if l, err = listOne(ctx, l.store, name); err != nil {
			return "", nil, err
		}
	}
	return "", nil, fmt.Errorf("%s is listed, but the store does not find it", l.store.URL(key))
}

// current returns the key of the last write. Once there are other keys, the first counts only if an earlier release has
// written it since. It may also be one that the store would neither overwrite nor delete.
func (v objects) current(ctx context.Context, store *s3segments.Store) (string, error) {
	switch {
	case v.newest.Key == "":
		return v.first.Key, nil
	case v.first.Key == "", v.first.LastModified.Before(v.newest.LastModified):
		return v.newest.Key, nil
	}
	if info, err := store.Head(ctx, v.first.Key); err != nil || info.Metadata[writeField] == "" {
		return v.first.Key, err
	}
	return v.newest.Key, nil
}

// Poller reads one value repeatedly, and saves the listing while its last key keeps changing. So it notices a move to
// another key one call late. The zero value is ready, for one goroutine.
type Poller struct {
	// Repeats is how many calls in a row may find the same value without a listing, for a caller that reads more
	// often than the value is written. A move is noticed that much later.
	Repeats int

	key      string
	body     []byte
	repeated int
}

// Read is like the package's Read.
func (p *Poller) Read(ctx context.Context, store *s3segments.Store, name string) ([]byte, error) {
	if p.key != "" {
		switch body, err := store.Get(ctx, p.key); {
		case err != nil:
		case !bytes.Equal(body, p.body):
			p.body, p.repeated = body, 0
			return body, nil
		case p.repeated < p.Repeats:
			p.repeated++
			return body, nil
		}
	}
	p.repeated = 0
	l, err := listOne(ctx, store, name)
	if err != nil {
		return nil, err
	}
	p.key, p.body, err = l.read(ctx, name)
	return p.body, err
}
