package s3segments

import (
	"bytes"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/aws/smithy-go"
	"github.com/aws/smithy-go/middleware"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"github.com/redoubtdb/redoubt/internal/base/large"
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
	// 2 KB of US-ASCII.
	Metadata map[string]string
	// LockUntil has S3 keep the object until then, whoever asks otherwise (Object Lock in
	// compliance mode). Such an object goes up in one request. Zero: as the bucket says.
	LockUntil time.Time
}

func (o PutOptions) ifNoneMatch() *string {
	if o.IfNoneMatch {
		return aws.String("*")
	}
	return nil
}

// answer is answer for a request with these options.
func (o PutOptions) answer(err error) error {
	if r := response(err); o.IfNoneMatch && r != nil && r.StatusCode == http.StatusNotImplemented && saidByS3(err) {
		return fmt.Errorf("%w: %w", ErrNoConditions, err)
	}
	return answer(err)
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
	if size > multipartFrom && o.LockUntil.IsZero() && !o.NoReadBack {
		return s.putParts(ctx, key, f, size, o)
	}
	sum, err := crc32Of(io.NewSectionReader(f, 0, size))
	if err != nil {
		return fmt.Errorf("PutObject %s: %w", key, err)
	}
	unsure := false // an attempt whose outcome is not known may have stored it
	return s.do(ctx, "PutObject", key, size, func(ctx context.Context, a *attempt) error {
		err := s.put(ctx, key, io.NewSectionReader(f, 0, size), sum, o)
		if unsure && errors.Is(err, ErrExists) && !o.NoReadBack {
			return s.ours(ctx, a, key, f, size)
		}
		unsure = unsure || err != nil
		return err
	})
}

// put is one request for a whole object.
func (s *Store) put(ctx context.Context, key string, body *io.SectionReader, sum string, o PutOptions) error {
	in := &s3.PutObjectInput{
		Bucket: &s.bucket, Key: s.key(key), Body: body, ContentLength: aws.Int64(body.Size()), ChecksumCRC32: &sum,
		Metadata: o.Metadata, IfNoneMatch: o.ifNoneMatch(),
		ServerSideEncryption: s.encryption, SSEKMSKeyId: s.kmsKey,
	}
	if !o.LockUntil.IsZero() {
		in.ObjectLockMode, in.ObjectLockRetainUntilDate = types.ObjectLockModeCompliance, &o.LockUntil
	}
	out, err := s.cli.PutObject(ctx, in)
	if err == nil {
		err = must("an ETag", out.ETag != nil)
	}
	// MinIO closes the connection after rejecting an upload, without "Connection: close".
	// The next upload on it would fail with an unknown outcome.
	if r := response(err); r != nil && r.Header.Get("Server") == "MinIO" {
		s.http.CloseIdleConnections()
	}
	return o.answer(err)
}

// crc32Of is a checksum as S3 takes it in a header. The SDK would send its own behind the
// body, which not every service understands.
func crc32Of(r io.Reader) (string, error) {
	h := crc32.NewIEEE()
	if _, err := io.Copy(h, r); err != nil {
		return "", err
	}
	return base64.StdEncoding.EncodeToString(h.Sum(nil)), nil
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
	out, err := s.cli.GetObject(ctx, &s3.GetObjectInput{Bucket: &s.bucket, Key: s.key(key)})
	if err != nil {
		return false, answer(err)
	}
	defer out.Body.Close() // only read from
	if err := must("an ETag", out.ETag != nil); err != nil {
		return false, err
	}
	if aws.ToInt64(out.ContentLength) != size {
		return false, nil
	}
	return sameBytes(out.Body, io.NewSectionReader(f, 0, size))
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
	b, _, err := s.get(ctx, key, nil, nil)
	return b, err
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
	b, _, err := s.get(ctx, key, aws.String(fmt.Sprintf("bytes=%d-%d", offset, offset+n-1)), spare)
	if errors.Is(err, errRange) {
		return nil, nil
	}
	return b, err
}

// maxMismatches is how often a body may have another checksum than S3 says before
// it is the object that is damaged, and not what came over the network.
const maxMismatches = 3

func (s *Store) get(ctx context.Context, key string, byteRange *string, spare []byte) (body []byte, info ObjectInfo, err error) {
	mismatches := 0
	err = s.read(ctx, objectRead{opGet, key, aws.ToString(byteRange)}, func(ctx context.Context, a *attempt) error {
		out, err := s.cli.GetObject(ctx, &s3.GetObjectInput{Bucket: &s.bucket, Key: s.key(key), Range: byteRange})
		if err != nil {
			return answer(err)
		}
		defer out.Body.Close() // only read from
		if err := must("an ETag", out.ETag != nil); err != nil {
			return err
		}
		n := aws.ToInt64(out.ContentLength)
		a.allow(s.timeout + transferTime(n))
		b, err := readBody(out.Body, out.ContentLength, spare)
		if errors.Is(err, errChecksum) {
			if intact(b, out.Metadata, aws.ToString(out.ChecksumCRC32)) {
				err = nil
			} else if mismatches++; mismatches >= min(maxMismatches, s.attempts) {
				return fmt.Errorf("%w (%w): %w", ErrDamaged, wal.ErrCorrupt, err)
			}
		}
		if err != nil {
			return err
		}
		body = b
		info = ObjectInfo{Key: key, Size: n, ETag: aws.ToString(out.ETag), LastModified: aws.ToTime(out.LastModified), Metadata: out.Metadata}
		return nil
	})
	return body, info, err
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
		// All is there: what fails is the SDK's comparison of the checksums.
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
		out, err := s.cli.HeadObject(ctx, &s3.HeadObjectInput{Bucket: &s.bucket, Key: s.key(key)})
		if isBare404(err) {
			return s.missing(ctx, key)
		}
		if err == nil {
			err = must("an ETag", out.ETag != nil)
		}
		if err != nil {
			return err
		}
		info = ObjectInfo{
			Key: key, Size: aws.ToInt64(out.ContentLength), ETag: aws.ToString(out.ETag),
			LastModified: aws.ToTime(out.LastModified), Metadata: out.Metadata,
		}
		return nil
	})
	return info, err
}

// missing asks for an object of which HEAD said that it is not there. That answer has no
// body: it is the same when the bucket is not there, and when a proxy gave it.
func (s *Store) missing(ctx context.Context, key string) error {
	out, err := s.cli.GetObject(ctx, &s3.GetObjectInput{Bucket: &s.bucket, Key: s.key(key), Range: aws.String("bytes=0-0")})
	if err == nil {
		_ = out.Body.Close() // only read from
	}
	if err = answer(err); err == nil || errors.Is(err, errRange) {
		return errCameBack
	}
	return err
}

// List calls fn for the objects whose keys start with prefix, in the order of
// their keys. An error of fn ends it and is returned as it is.
func (s *Store) List(ctx context.Context, prefix string, fn func(ObjectInfo) error) error {
	return s.ListAfter(ctx, prefix, "", fn)
}

// maxDelete is how many keys one DeleteObjects takes.
const maxDelete = 1000

// Delete removes objects; that one is not there is no error.
func (s *Store) Delete(ctx context.Context, keys ...string) error {
	var errs []error
	for len(keys) > 0 {
		n := min(len(keys), maxDelete)
		if err := s.deleteBatch(ctx, keys[:n]); err != nil {
			errs = append(errs, err)
		}
		keys = keys[n:]
	}
	return errors.Join(errs...)
}

func (s *Store) deleteBatch(ctx context.Context, keys []string) error {
	ids := make([]types.ObjectIdentifier, len(keys))
	for i, k := range keys {
		ids[i].Key = s.key(k)
	}
	what := keys[0]
	if len(keys) > 1 {
		what = fmt.Sprintf("%s and %d more", what, len(keys)-1)
	}
	return s.do(ctx, "DeleteObjects", what, 0, func(ctx context.Context, _ *attempt) error {
		out, err := s.cli.DeleteObjects(ctx, &s3.DeleteObjectsInput{Bucket: &s.bucket, Delete: &types.Delete{Objects: ids, Quiet: aws.Bool(true)}}, s.askBefore, s.withMD5)
		if err != nil {
			return err
		}
		var errs []error
		for _, e := range out.Errors {
			errs = append(errs, fmt.Errorf("%s: %w", strings.TrimPrefix(aws.ToString(e.Key), s.prefix),
				&smithy.GenericAPIError{Code: aws.ToString(e.Code), Message: aws.ToString(e.Message)}))
		}
		return errors.Join(errs...)
	})
}

// withMD5 adds the checksum that S3 has always had for this, and that services beside AWS
// may insist on.
func (s *Store) withMD5(o *s3.Options) {
	if o.BaseEndpoint != nil {
		o.APIOptions = append(o.APIOptions, smithyhttp.AddContentChecksumMiddleware)
	}
}

// askBefore lets Config.BeforeDelete stop a request that is signed.
func (s *Store) askBefore(o *s3.Options) {
	if s.beforeDelete == nil {
		return
	}
	o.APIOptions = append(o.APIOptions, func(stack *middleware.Stack) error {
		return stack.Finalize.Insert(middleware.FinalizeMiddlewareFunc("BeforeDelete",
			func(ctx context.Context, in middleware.FinalizeInput, next middleware.FinalizeHandler) (out middleware.FinalizeOutput, md middleware.Metadata, err error) {
				if err := s.beforeDelete(ctx); err != nil {
					return out, md, fmt.Errorf("%w: %w", errHeldBack, err)
				}
				return next.HandleFinalize(ctx, in)
			}), "Signing", middleware.After)
	})
}
