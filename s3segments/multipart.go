package s3segments

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/aws/smithy-go"
	"github.com/aws/smithy-go/middleware"
	smithyhttp "github.com/aws/smithy-go/transport/http"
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
	unsure := false
	for try := 1; ; try++ {
		err := s.upload(ctx, key, f, size, o, &unsure)
		if !errors.Is(err, errNoUpload) && !errors.Is(err, errConflict) || try == uploadTries {
			return err
		}
		s.log.Debug("restarting a multipart upload", "object", key, "try", try, "err", err)
	}
}

// upload is one multipart upload. unsure is set when its completion may have
// gone through without an answer.
func (s *Store) upload(ctx context.Context, key string, f io.ReaderAt, size int64, o PutOptions, unsure *bool) (err error) {
	var id *string
	err = s.do(ctx, "CreateMultipartUpload", key, 0, func(ctx context.Context, _ *attempt) error {
		out, err := s.cli.CreateMultipartUpload(ctx, &s3.CreateMultipartUploadInput{
			Bucket: &s.bucket, Key: s.key(key), Metadata: o.Metadata,
			ChecksumAlgorithm:    types.ChecksumAlgorithmCrc32,
			ServerSideEncryption: s.encryption, SSEKMSKeyId: s.kmsKey,
		})
		if err != nil {
			return err
		}
		id = out.UploadId
		return must("an upload ID", id != nil)
	})
	if err != nil {
		return err
	}
	defer func() {
		if err != nil && !errors.Is(err, errNoUpload) {
			s.abort(ctx, key, id)
		}
	}()
	parts, err := s.uploadParts(ctx, key, id, f, size)
	if err != nil {
		return err
	}
	return s.complete(ctx, key, id, parts, f, size, o, unsure)
}

// complete makes an object of an upload's parts.
func (s *Store) complete(ctx context.Context, key string, id *string, parts []types.CompletedPart, f io.ReaderAt, size int64, o PutOptions, unsure *bool) error {
	return s.do(ctx, "CompleteMultipartUpload", key, 0, func(ctx context.Context, a *attempt) error {
		a.allow(s.timeout + min(transferTime(size), completeTime))
		out, err := s.cli.CompleteMultipartUpload(ctx, &s3.CompleteMultipartUploadInput{
			Bucket: &s.bucket, Key: s.key(key), UploadId: id, IfNoneMatch: o.ifNoneMatch(),
			MultipartUpload: &types.CompletedMultipartUpload{Parts: parts},
		}, a.whileAnswered(completeSign))
		if err == nil {
			err = must("an ETag", out.ETag != nil)
		}
		err = o.answer(err)
		if *unsure && (errors.Is(err, ErrExists) || errors.Is(err, errNoUpload)) {
			if oerr := s.ours(ctx, a, key, f, size); !errors.Is(oerr, ErrExists) {
				return oerr
			}
			return err
		}
		if isConflict(err) {
			return fmt.Errorf("%w: %w", errConflict, err)
		}
		*unsure = *unsure || (err != nil && !errors.Is(err, errNoUpload))
		return err
	})
}

// isConflict reports the answer to a completion that another request at the key came
// between. The upload is void then.
func isConflict(err error) bool {
	var api smithy.APIError
	r := response(err)
	return errors.As(err, &api) && api.ErrorCode() == "ConditionalRequestConflict" ||
		r != nil && r.StatusCode == http.StatusConflict && saidByS3(err)
}

// whileAnswered lets an attempt go on as long as the next bytes of its answer come in time.
func (a *attempt) whileAnswered(d time.Duration) func(*s3.Options) {
	return func(o *s3.Options) {
		o.APIOptions = append(o.APIOptions, func(stack *middleware.Stack) error {
			return stack.Deserialize.Add(middleware.DeserializeMiddlewareFunc("WhileAnswered",
				func(ctx context.Context, in middleware.DeserializeInput, next middleware.DeserializeHandler) (middleware.DeserializeOutput, middleware.Metadata, error) {
					out, md, err := next.HandleDeserialize(ctx, in)
					if r, ok := out.RawResponse.(*smithyhttp.Response); ok && err == nil {
						a.allow(d)
						r.Body = answering{r.Body, func() { a.allow(d) }}
					}
					return out, md, err
				}), middleware.After)
		})
	}
}

// answering is a body that tells when bytes of it have come.
type answering struct {
	io.ReadCloser
	came func()
}

func (b answering) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if n > 0 {
		b.came()
	}
	return n, err
}

// uploadParts sends the parts, several at a time.
func (s *Store) uploadParts(ctx context.Context, key string, id *string, f io.ReaderAt, size int64) ([]types.CompletedPart, error) {
	step := partSize(size)
	parts := make([]types.CompletedPart, (size+step-1)/step)
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(partsInFlight)
	for i := range parts {
		g.Go(func() error {
			offset := int64(i) * step
			section := func() *io.SectionReader { return io.NewSectionReader(f, offset, min(step, size-offset)) }
			sum, err := crc32Of(section())
			if err != nil {
				return fmt.Errorf("UploadPart %s: read part %d: %w", key, i+1, err)
			}
			return s.do(ctx, "UploadPart", key, section().Size(), func(ctx context.Context, _ *attempt) error {
				out, err := s.cli.UploadPart(ctx, &s3.UploadPartInput{
					Bucket: &s.bucket, Key: s.key(key), UploadId: id, PartNumber: aws.Int32(int32(i + 1)),
					Body: section(), ContentLength: aws.Int64(section().Size()), ChecksumCRC32: &sum,
				})
				if err != nil {
					return answer(err)
				}
				parts[i] = types.CompletedPart{PartNumber: aws.Int32(int32(i + 1)), ETag: out.ETag, ChecksumCRC32: &sum}
				return must("an ETag", out.ETag != nil)
			})
		})
	}
	return parts, g.Wait()
}

// abort gives an upload up, so that its parts cost nothing. The bucket's rule
// for incomplete uploads is for those that this does not reach.
func (s *Store) abort(ctx context.Context, key string, id *string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), abortTime)
	defer cancel()
	_, err := s.cli.AbortMultipartUpload(ctx, &s3.AbortMultipartUploadInput{Bucket: &s.bucket, Key: s.key(key), UploadId: id})
	if err != nil && answer(err) != errNoUpload {
		s.log.Warn("cannot abort a multipart upload", "object", key, "upload", aws.ToString(id), "err", err)
	}
}
