package s3segments

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/aws/smithy-go"
	"github.com/aws/smithy-go/middleware"
	smithyhttp "github.com/aws/smithy-go/transport/http"
)

// putLarge is one multipart upload.
func (b *s3Backend) putLarge(ctx context.Context, u *upload) (err error) {
	var id *string
	err = u.begin(ctx, func(ctx context.Context) error {
		out, err := b.cli.CreateMultipartUpload(ctx, &s3.CreateMultipartUploadInput{
			Bucket: &b.bucket, Key: &u.key, Metadata: u.options.Metadata,
			ChecksumAlgorithm:    types.ChecksumAlgorithmCrc32,
			ServerSideEncryption: b.encryption, SSEKMSKeyId: b.kmsKey,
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
		switch {
		case err == nil, errors.Is(err, errNoUpload):
		case u.options.abortInBackground:
			go b.abort(ctx, u, id)
		default:
			b.abort(ctx, u, id)
		}
	}()
	parts := make([]types.CompletedPart, u.parts())
	err = u.eachPart(ctx, func(ctx context.Context, i int, part payload) error {
		out, err := b.cli.UploadPart(ctx, &s3.UploadPartInput{
			Bucket: &b.bucket, Key: &u.key, UploadId: id, PartNumber: aws.Int32(int32(i + 1)),
			Body: part.reader(), ContentLength: aws.Int64(part.size()), ChecksumCRC32: &part.sum,
		})
		if err != nil {
			return answer(err)
		}
		parts[i] = types.CompletedPart{PartNumber: aws.Int32(int32(i + 1)), ETag: out.ETag, ChecksumCRC32: &part.sum}
		return must("an ETag", out.ETag != nil)
	})
	if err != nil {
		return err
	}
	return b.complete(ctx, u, id, parts)
}

// complete makes an object of an upload's parts.
func (b *s3Backend) complete(ctx context.Context, u *upload, id *string, parts []types.CompletedPart) error {
	return u.complete(ctx, 0, func(ctx context.Context, a *attempt) error {
		out, err := b.cli.CompleteMultipartUpload(ctx, &s3.CompleteMultipartUploadInput{
			Bucket: &b.bucket, Key: &u.key, UploadId: id, IfNoneMatch: u.options.ifNoneMatch(),
			MultipartUpload: &types.CompletedMultipartUpload{Parts: parts},
		}, a.whileAnswered(completeSign))
		if err == nil {
			return must("an ETag", out.ETag != nil)
		}
		if err = u.options.answer(err); isConflict(err) {
			return fmt.Errorf("%w: %w", errConflict, err)
		}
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
						r.Body = answering{r.Body, func(int) { a.allow(d) }}
					}
					return out, md, err
				}), middleware.After)
		})
	}
}

// abort gives an upload up, so that its parts cost nothing. The bucket's rule
// for incomplete uploads is for those that this does not reach.
func (b *s3Backend) abort(ctx context.Context, u *upload, id *string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), abortTime)
	defer cancel()
	_, err := b.cli.AbortMultipartUpload(ctx, &s3.AbortMultipartUploadInput{Bucket: &b.bucket, Key: &u.key, UploadId: id})
	if err != nil && answer(err) != errNoUpload {
		u.store.log.Warn("cannot abort a multipart upload", "object", u.name, "upload", aws.ToString(id), "err", err)
	}
}
