package s3segments

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"golang.org/x/sync/errgroup"
)

const (
	// multipartFrom is the size in bytes above which objects go up in parts.
	multipartFrom = 16 << 20
	// Parts grow from minPartSize bytes to maxPartSize, so that there are maxParts at most. S3 takes
	// 10,000, but versitygw on ext4 only as many as it can list in 4 KiB.
	minPartSize = 8 << 20
	maxPartSize = 1 << 30
	maxParts    = 500
	// partsInFlight is how many parts of one object go up at once.
	partsInFlight = 4
	// uploadTries is how often an upload is begun again that the server has forgotten,
	// as a restarted server may, or has given up for another request at its key.
	uploadTries = 3
	// completeTime is how long parts may take to become an object, without a word from the
	// server, and completeSign how long it may take for the next one: S3 needs minutes for
	// large objects, in which it sends blanks.
	completeTime = 10 * time.Minute
	completeSign = time.Minute
	// abortTime bounds giving an upload up; an upload that stays costs space.
	abortTime = 5 * time.Second
)

// partSize chooses the size of the parts of an object.
func partSize(size int64) int64 {
	n := int64(minPartSize)
	for (size+n-1)/n > maxParts && n < maxPartSize {
		n *= 2
	}
	return n
}

// putParts stores an object by multipart upload.
func (s *Store) putParts(ctx context.Context, key string, f io.ReaderAt, size int64, o PutOptions) error {
	u := &upload{store: s, name: key, key: s.prefix + key, file: f, size: size, options: o}
	for try := 1; ; try++ {
		err := s.backend.putLarge(ctx, u)
		if try > 1 && u.unsure && errors.Is(err, ErrExists) { // a service may say so before the completion
			return s.do(ctx, opGet, key, 0, func(ctx context.Context, a *attempt) error { return s.ours(ctx, a, key, f, size) })
		}
		if !errors.Is(err, errNoUpload) && !errors.Is(err, errConflict) || try == uploadTries {
			return err
		}
		s.log.Debug("restarting a multipart upload", "object", key, "try", try, "err", err)
	}
}

// upload is a large object on its way. Its methods retry a backend's requests, under S3's names for them.
type upload struct {
	store     *Store
	name, key string // without and with the Store's prefix
	file      io.ReaderAt
	size      int64
	options   PutOptions
	unsure    bool // a completion may have gone through without an answer
}

func (u *upload) parts() int { return int((u.size-1)/partSize(u.size)) + 1 }

func (u *upload) payload(offset, size int64) (payload, error) {
	p, err := newPayload(u.store.backend.newHash(), u.file, offset, size)
	if err != nil {
		return p, fmt.Errorf("UploadPart %s: read from byte %d: %w", u.name, offset, err)
	}
	return p, nil
}

func (u *upload) begin(ctx context.Context, send func(context.Context) error) error {
	return u.store.do(ctx, "CreateMultipartUpload", u.name, 0, func(ctx context.Context, _ *attempt) error { return send(ctx) })
}

func (u *upload) part(ctx context.Context, size int64, send func(context.Context) error) error {
	return u.store.do(ctx, "UploadPart", u.name, size, func(ctx context.Context, _ *attempt) error { return send(ctx) })
}

// eachPart sends the parts, several at a time.
func (u *upload) eachPart(ctx context.Context, send func(ctx context.Context, i int, part payload) error) error {
	step := partSize(u.size)
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(partsInFlight)
	for i := range u.parts() {
		g.Go(func() error {
			offset := int64(i) * step
			p, err := u.payload(offset, min(step, u.size-offset))
			if err != nil {
				return err
			}
			return u.part(ctx, p.size(), func(ctx context.Context) error { return send(ctx, i, p) })
		})
	}
	return g.Wait()
}

// complete sends the request that creates the object, with size bytes of it. No earlier step can create it.
func (u *upload) complete(ctx context.Context, size int64, send attemptFunc) error {
	s := u.store
	return s.do(ctx, "CompleteMultipartUpload", u.name, size, func(ctx context.Context, a *attempt) error {
		a.allow(s.timeout + min(transferTime(u.size), completeTime))
		err := send(ctx, a)
		u.options.noteCreation(err)
		if u.unsure && (errors.Is(err, ErrExists) || errors.Is(err, errNoUpload)) {
			if oerr := s.ours(ctx, a, u.name, u.file, u.size); !errors.Is(oerr, ErrExists) {
				return oerr
			}
			return err
		}
		u.unsure = u.unsure || err != nil && !errors.Is(err, errNoUpload) && !errors.Is(err, errConflict)
		return err
	})
}
