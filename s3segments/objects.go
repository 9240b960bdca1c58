package s3segments

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"

	"github.com/redoubtdb/redoubt/internal/mem/large"
	"github.com/redoubtdb/redoubt/wal"
)

var (
	errBody     = errors.New("s3segments: response body is truncated or damaged")
	errChecksum = errors.New("s3segments: response body does not match its checksum")
	errNoUpload = errors.New("s3segments: multipart upload no longer exists")
	errConflict = errors.New("s3segments: multipart upload conflicted with another request for the same key")
	errRange    = errors.New("s3segments: range lies beyond the object's end")
	errHeldBack = errors.New("s3segments: request was not sent")
	errCameBack = errors.New("s3segments: object was missing, then reappeared")
)

// ObjectInfo describes an object.
type ObjectInfo struct {
	Key          string // relative to the cluster's prefix
	Size         int64  // bytes
	ETag         string
	LastModified time.Time
	Metadata     map[string]string // user metadata; not set by List
}

// Same reports whether two listings show one object, unchanged.
func (o ObjectInfo) Same(other ObjectInfo) bool {
	return o.Key == other.Key && o.Size == other.Size && o.ETag == other.ETag && o.LastModified.Equal(other.LastModified)
}

// Position returns the place in the log at which a segment or a snapshot's file ends, if its metadata has that.
func (o ObjectInfo) Position() (p wal.Position, ok bool) {
	if _, err := fmt.Sscanf(o.Metadata["position"], "seq %d epoch %d chain %x", &p.Seq, &p.Epoch, &p.Chain); err != nil {
		return wal.Position{}, false
	}
	return p, true
}

// PutOptions tunes Put and PutFile.
type PutOptions struct {
	// IfNoneMatch makes the Put fail with ErrExists if there is another object
	// under the key already.
	IfNoneMatch bool
	// NoReadBack is for callers that may only write. A retry that finds an object under
	// the key fails with ErrExists without checking whether an earlier attempt stored
	// it. Such an object goes up in one request.
	NoReadBack bool
	// Metadata is user metadata; S3 keeps names in lower case, and takes up to
	// 2 KB of US-ASCII. Azure returns an underscore in a name as a hyphen.
	Metadata map[string]string
	// LockUntil has S3 keep the object until then, whoever asks otherwise (Object Lock in
	// compliance mode). Such an object goes up in one request. Zero: as the bucket says.
	LockUntil time.Time

	// abortInBackground returns without waiting for the clean-up of an unfinished upload in parts. A store that
	// hangs would otherwise delay a failover, or the result of a second upload.
	abortInBackground bool
	// oneRequest does without parts, whatever the size.
	oneRequest bool
	// mayBeStored is set by each request that may have created the object, or may still do so. Nil: not needed.
	mayBeStored *atomic.Bool
}

// inParts reports whether an object of some size goes up in several requests.
func (o PutOptions) inParts(size int64) bool {
	return size > multipartFrom && o.LockUntil.IsZero() && !o.NoReadBack && !o.oneRequest
}

// noteCreation is told the result of each request that creates the object.
func (o PutOptions) noteCreation(err error) {
	if o.mayBeStored != nil && !rejected(err) {
		o.mayBeStored.Store(true)
	}
}

// Put stores body under key, durably once it returns nil. Bodies larger than
// 16 MiB go up in parts. With IfNoneMatch, a retry that finds what an earlier
// attempt of the same call has stored is a success. Errors: ErrExists.
func (s *Store) Put(ctx context.Context, key string, body []byte, o PutOptions) error {
	return s.PutFile(ctx, key, bytes.NewReader(body), int64(len(body)), o)
}

// PutFile is Put with size bytes of f, an *os.File say, which is read several
// times and in several places at once.
func (s *Store) PutFile(ctx context.Context, key string, f io.ReaderAt, size int64, o PutOptions) error {
	if o.inParts(size) {
		return s.putParts(ctx, key, f, size, o)
	}
	body, err := newPayload(s.backend.newHash(), f, 0, size)
	if err != nil {
		return fmt.Errorf("PutObject %s: %w", key, err)
	}
	unsure := false // an attempt whose outcome is not known may have stored it
	return s.do(ctx, "PutObject", key, size, func(ctx context.Context, a *attempt) error {
		err := s.backend.put(ctx, s.prefix+key, body, o)
		o.noteCreation(err)
		if unsure && errors.Is(err, ErrExists) && !o.NoReadBack {
			return s.ours(ctx, a, key, f, size)
		}
		unsure = unsure || err != nil
		return err
	})
}

// ours finds out what became of an attempt of unknown outcome: nil when the
// object is what was being stored, ErrExists when it is another or none.
func (s *Store) ours(ctx context.Context, a *attempt, key string, f io.ReaderAt, size int64) error {
	same, err := s.holds(ctx, a, key, f, size)
	if errors.Is(err, ErrNotFound) || (err == nil && !same) {
		return ErrExists
	}
	return err
}

// holds reports whether the object under key is size bytes of f.
func (s *Store) holds(ctx context.Context, a *attempt, key string, f io.ReaderAt, size int64) (bool, error) {
	a.allow(s.timeout + transferTime(size))
	d, err := s.open(ctx, a, key, byteRange{})
	if err != nil {
		return false, err
	}
	defer d.body.Close() // only read from
	if aws.ToInt64(d.length) != size {
		return false, nil
	}
	return sameBytes(d.body, io.NewSectionReader(f, 0, size))
}

// open begins a download, whose bytes count toward the attempt.
func (s *Store) open(ctx context.Context, a *attempt, key string, r byteRange) (download, error) {
	d, err := s.backend.get(ctx, s.prefix+key, r)
	d.body = answering{d.body, func(n int) { a.received += int64(n) }}
	return d, err
}

// answering is a body that tells when bytes of it have come.
type answering struct {
	io.ReadCloser
	came func(n int)
}

func (b answering) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if n > 0 {
		b.came(n)
	}
	return n, err
}

// sameBytes compares an object's body with what it should be. Both have the same length.
func sameBytes(body, want io.Reader) (bool, error) {
	a, b := make([]byte, 64<<10), make([]byte, 64<<10)
	for {
		n, err := io.ReadFull(want, b)
		if err != nil && err != io.EOF && err != io.ErrUnexpectedEOF {
			return false, err
		}
		m, berr := io.ReadFull(body, a[:n])
		if berr != nil && berr != io.EOF {
			return false, fmt.Errorf("%w: %w", errBody, berr)
		}
		if !bytes.Equal(a[:m], b[:n]) {
			return false, nil
		}
		if err != nil {
			return true, nil // whatever checksum the store reports, see intact
		}
	}
}

// Get reads a whole object. Errors: ErrNotFound, ErrDamaged, ErrUnreadable.
func (s *Store) Get(ctx context.Context, key string) ([]byte, error) {
	return s.get(ctx, key, byteRange{}, nil)
}

// GetRange reads n bytes of an object from offset, fewer at its end. Errors:
// ErrNotFound, ErrDamaged, ErrUnreadable.
func (s *Store) GetRange(ctx context.Context, key string, offset, n int64) ([]byte, error) {
	return s.GetRangeInto(ctx, key, offset, n, nil)
}

// GetRangeInto is GetRange into the memory of spare, an earlier result, if that has room.
func (s *Store) GetRangeInto(ctx context.Context, key string, offset, n int64, spare []byte) ([]byte, error) {
	if n <= 0 {
		return nil, nil
	}
	b, err := s.get(ctx, key, byteRange{offset, n}, spare)
	if errors.Is(err, errRange) {
		return nil, nil
	}
	return b, err
}

// maxMismatches is how often a body may have another checksum than S3 says before
// it is the object that is damaged, and not what came over the network.
const maxMismatches = 3

func (s *Store) get(ctx context.Context, key string, r byteRange, spare []byte) (body []byte, err error) {
	mismatches := 0
	err = s.read(ctx, objectRead{opGet, key, r}, func(ctx context.Context, a *attempt) error {
		d, err := s.open(ctx, a, key, r)
		if err != nil {
			return err
		}
		defer d.body.Close() // only read from
		a.allow(s.timeout + transferTime(aws.ToInt64(d.length)))
		b, err := readBody(d.body, d.length, spare)
		if errors.Is(err, errChecksum) {
			if intact(b, d.metadata, d.crc32) {
				err = nil
			} else if mismatches++; mismatches >= min(maxMismatches, s.attempts) {
				return fmt.Errorf("%w (%w): %w", ErrDamaged, wal.ErrCorrupt, err)
			}
		}
		if err != nil {
			return err
		}
		body = b
		return nil
	})
	return body, err
}

// readBody reads a body, trusting its length only as far as bytes arrive. It also returns the body with errChecksum.
func readBody(r io.Reader, length *int64, spare []byte) ([]byte, error) {
	const trusted = 16 << 20
	n := aws.ToInt64(length)
	b := spare[:0]
	if room := int(min(max(n, 0), trusted) + 1); cap(b) < room {
		b = large.Make(0, room)
	}
	var err error
	for err == nil {
		if len(b) == cap(b) {
			b = large.Clone(b, int(min(max(n+1, 2*int64(cap(b))), 4*int64(cap(b)))))
		}
		var m int
		m, err = r.Read(b[len(b):cap(b)])
		b = b[:len(b)+m]
	}
	if err == io.EOF {
		err = nil
	}
	got := int64(len(b))
	if err != nil && length != nil && got == n {
		// All is there: what fails is the comparison of the checksums.
		return b, fmt.Errorf("%w: %w", errChecksum, err)
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errBody, err)
	}
	if got != n {
		return nil, fmt.Errorf("%w: %d bytes of %d", errBody, got, n)
	}
	return b, nil
}

// Head describes an object, with its metadata. Errors: ErrNotFound, ErrUnreadable.
func (s *Store) Head(ctx context.Context, key string) (info ObjectInfo, err error) {
	err = s.read(ctx, objectRead{op: opHead, key: key}, func(ctx context.Context, _ *attempt) error {
		found, err := s.backend.head(ctx, s.prefix+key)
		if found.Key = key; err == nil {
			info = found
		}
		return err
	})
	return info, err
}

// List calls fn for the objects whose keys start with prefix, in the order of
// their keys. An error of fn ends it and is returned as it is.
func (s *Store) List(ctx context.Context, prefix string, fn func(ObjectInfo) error) error {
	return s.ListAfter(ctx, prefix, "", fn)
}
