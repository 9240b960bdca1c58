// Package pairstore stores a region's records (package pairing).
//
//	S3:   <prefix>/<cluster>/pair/<number>.json   written once, never copied or deleted; number has 20 digits
//	S3:   <prefix>/<cluster>/pair/levels/<region>/<level>   written once: the region has finalized that format level
//	S3:   <prefix>/<cluster>/pair/report.json     the region's fitness.Report, overwritten (package rolling)
//	etcd: /redoubt/<cluster>/fitness/             copies of both regions' reports; key errors of nodes that have exited
//	etcd: /redoubt/<cluster>/pair                 a copy of the newest record
//
// The bucket decides. A driver publishes a record in etcd before it acts on it, so that other transactions can
// depend on the region's role.
package pairstore

import (
	"context"
	"fmt"
	"regexp"
	"sync"

	"github.com/redoubtdb/redoubt/region/pairing"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/s3segments/bucketkeys"
	"github.com/redoubtdb/redoubt/s3segments/rolling"
	"github.com/redoubtdb/redoubt/wal"
)

const prefix = bucketkeys.Pair

var keyPattern = regexp.MustCompile(`^pair/\d{20}\.json$`)

func key(number uint64) string { return fmt.Sprintf("%s%020d.json", prefix, number) }

// Bucket is the records of one region. Its methods may be called concurrently, and their results must not be changed.
type Bucket struct {
	store *s3segments.Store

	mu     sync.Mutex
	object s3segments.ObjectInfo // as listed when record was read
	record *pairing.Record
	report *rolling.Writer // nil before the first PutReport
}

// Open does no I/O.
func Open(store *s3segments.Store) *Bucket { return &Bucket{store: store} }

// Latest reads a region's newest record, which is nil if it was never paired.
func Latest(ctx context.Context, store *s3segments.Store) (*pairing.Record, error) {
	return Open(store).Latest(ctx)
}

// Latest is the package's Latest. It takes one short listing while nothing changes.
func (b *Bucket) Latest(ctx context.Context) (*pairing.Record, error) {
	b.mu.Lock()
	known, record := b.object, b.record
	b.mu.Unlock()

	var object s3segments.ObjectInfo
	var err error
	if record != nil {
		object, err = b.last(ctx, key(record.Number-1))
	}
	if err == nil && object.Key == "" { // the bucket may have been replaced
		object, err = b.last(ctx, "")
	}
	switch {
	case err != nil:
	case object.Key == "":
		record = nil
	case !object.Same(known):
		record, err = b.read(ctx, object.Key)
	}
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", b.store.URL(prefix), err)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.object, b.record = object, record
	return record, nil
}

func (b *Bucket) last(ctx context.Context, after string) (last s3segments.ObjectInfo, err error) {
	err = b.store.ListAfter(ctx, prefix, after, func(o s3segments.ObjectInfo) error {
		if keyPattern.MatchString(o.Key) {
			last = o
		}
		return nil
	})
	return last, err
}

func (b *Bucket) read(ctx context.Context, name string) (*pairing.Record, error) {
	body, err := b.store.Get(ctx, name)
	if err != nil {
		return nil, err
	}
	r, err := pairing.Decode(body)
	if err == nil && key(r.Number) != name {
		return nil, fmt.Errorf("%w: %s holds record %d", wal.ErrCorrupt, name, r.Number)
	}
	return r, err
}

// Append stores a record. Error: s3segments.ErrExists if another one has taken its number.
func (b *Bucket) Append(ctx context.Context, r *pairing.Record) error {
	body, err := r.Encode()
	if err != nil {
		return err
	}
	return b.store.Put(ctx, key(r.Number), body, s3segments.PutOptions{IfNoneMatch: true, Metadata: map[string]string{"kind": "pair"}})
}
