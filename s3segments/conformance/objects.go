package conformance

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"time"

	"github.com/redoubtdb/redoubt/s3segments"
)

const (
	key       = "object"
	smallSize = 1000
	largeSize = 16<<20 + 5 // goes up in parts
)

var metadata = map[string]string{"position": "seq 7 epoch 3 chain 00000000000000ff", "prev-chain": "ff"}

func random(size int) []byte {
	b := make([]byte, size)
	rand.Read(b)
	return b
}

func putIfAbsent(ctx context.Context, s *s3segments.Store, key string, body []byte) error {
	return s.Put(ctx, key, body, s3segments.PutOptions{IfNoneMatch: true, Metadata: metadata})
}

// create stores random bytes under a free key.
func create(ctx context.Context, s *s3segments.Store, key string, size int) ([]byte, error) {
	body := random(size)
	err := putIfAbsent(ctx, s, key, body)
	if errors.Is(err, s3segments.ErrExists) {
		return nil, violated("a conditional write to a free key was refused")
	}
	return body, err
}

// ofStored classifies the error of reading an object that must exist.
func ofStored(err error) error {
	if s3segments.MissingOrDamaged(err) {
		return violated("an acknowledged object cannot be read: %v", err)
	}
	return err
}

func wantBody(ctx context.Context, s *s3segments.Store, key string, want []byte) error {
	got, err := s.Get(ctx, key)
	if err == nil && !bytes.Equal(got, want) {
		return violated("an object differs from the last acknowledged write")
	}
	return ofStored(err)
}

// wantObject reads the object in every way.
func wantObject(ctx context.Context, s *s3segments.Store, want []byte) error {
	size := int64(len(want))
	info, err := s.Head(ctx, key)
	if err != nil {
		return ofStored(err)
	}
	if info.Size != size {
		return violated("an object of %d bytes is described as %d", size, info.Size)
	}
	for name, value := range metadata {
		if info.Metadata[name] != value {
			return violated("the metadata %s is %q instead of %q", name, info.Metadata[name], value)
		}
	}
	const n = 100
	for _, offset := range []int64{size/2 - n/2, size - n/2, size} {
		if got, err := s.GetRange(ctx, key, offset, n); err != nil {
			return ofStored(err)
		} else if !bytes.Equal(got, want[offset:min(offset+n, size)]) {
			return violated("a read from offset %d of %d bytes has returned the wrong range", offset, size)
		}
	}
	return wantBody(ctx, s, key, want)
}

func wantMissing(ctx context.Context, s *s3segments.Store) error {
	_, err := s.Get(ctx, key)
	if errors.Is(err, s3segments.ErrNotFound) {
		_, err = s.Head(ctx, key)
	}
	switch {
	case errors.Is(err, s3segments.ErrNotFound):
		return nil
	case err == nil:
		return violated("a deleted object can still be read")
	}
	return err
}

func roundTrip(ctx context.Context, s *s3segments.Store, size int) error {
	body, err := create(ctx, s, key, size)
	if err != nil {
		return err
	}
	return wantObject(ctx, s, body)
}

func checkReads(ctx context.Context, s *s3segments.Store) error { return roundTrip(ctx, s, smallSize) }

func checkLargeWrite(ctx context.Context, s *s3segments.Store) error {
	return roundTrip(ctx, s, largeSize)
}

func checkOverwrite(ctx context.Context, s *s3segments.Store) error {
	var before s3segments.ObjectInfo
	for _, size := range []int{0, smallSize, smallSize} {
		body := random(size)
		if err := s.Put(ctx, key, body, s3segments.PutOptions{}); err != nil {
			return err
		}
		if err := wantBody(ctx, s, key, body); err != nil {
			return err
		}
		listed, err := listOnly(ctx, s)
		if err != nil {
			return err
		}
		if listed.Size != int64(size) || listed.ETag == before.ETag {
			return violated("a listing shows an object's earlier size or ETag")
		}
		before = listed
	}
	return nil
}

func checkDelete(ctx context.Context, s *s3segments.Store) error {
	if _, err := create(ctx, s, key, smallSize); err != nil {
		return err
	}
	if err := s.Delete(ctx, key, "missing"); err != nil {
		return err
	}
	if err := errors.Join(wantMissing(ctx, s), wantListing(ctx, s, "", "", nil)); err != nil {
		return err
	}
	return roundTrip(ctx, s, smallSize) // finds a cached absence, and a delete marker that counts as an object
}

func checkLateDelete(ctx context.Context, s *s3segments.Store) error {
	if _, err := create(ctx, s, key, smallSize); err != nil {
		return err
	}
	if err := s.CheckLateDelete(ctx, key); err != nil {
		return err
	}
	if _, err := s.Head(ctx, key); errors.Is(err, s3segments.ErrNotFound) {
		return violated("an outdated request has deleted an object")
	} else if err != nil {
		return err
	}
	return s.Delete(ctx, key) // or a missing permission would pass
}

func checkClock(ctx context.Context, s *s3segments.Store) error {
	const tolerance = 30 * time.Second
	began := time.Now()
	if _, err := create(ctx, s, key, smallSize); err != nil {
		return err
	}
	listed, err := listOnly(ctx, s)
	if err != nil {
		return err
	}
	switch now, err := s.Clock(ctx); {
	case err != nil:
		return err
	case now.IsZero():
		return violated("a response has no Date header")
	case now.Sub(listed.LastModified).Abs() > tolerance+time.Since(began):
		return violated("a new object is dated %s, and the response %s", listed.LastModified.Format(time.RFC3339), now.Format(time.RFC3339))
	}
	return nil
}
