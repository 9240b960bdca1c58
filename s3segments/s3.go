package s3segments

import (
	"context"
	"errors"
	"fmt"
	"hash"
	"hash/crc32"
	"net/http"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	awsmiddleware "github.com/aws/aws-sdk-go-v2/aws/middleware"
	awsconfig "github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/aws/smithy-go"
	"github.com/aws/smithy-go/logging"
	"github.com/aws/smithy-go/middleware"
	smithyhttp "github.com/aws/smithy-go/transport/http"
)

// s3Backend uses the AWS SDK, for S3 and the services that are compatible with it.
type s3Backend struct {
	cli    *s3.Client
	http   *http.Client
	bucket string
	keys   *keychain // nil: Config has them

	encryption types.ServerSideEncryption
	kmsKey     *string
}

func newS3Backend(ctx context.Context, c Config, bucket string, client *http.Client) (*s3Backend, error) {
	files := filesState() // before they are read
	cfg, err := loadConfig(ctx, c)
	if err != nil {
		return nil, err
	}
	b := &s3Backend{http: client, bucket: bucket, encryption: types.ServerSideEncryption(c.Encryption), kmsKey: optional(c.KMSKey)}
	if c.AccessKey == "" && !c.Anonymous {
		b.keys = &keychain{chain: cfg.Credentials, made: time.Now(), files: files, make: func(ctx context.Context) (aws.CredentialsProvider, error) {
			cfg, err := loadConfig(ctx, c)
			return cfg.Credentials, err
		}}
		cfg.Credentials = b.keys
	}
	b.cli = s3.NewFromConfig(cfg, func(o *s3.Options) {
		if c.Endpoint != "" {
			o.BaseEndpoint = aws.String(c.Endpoint)
		}
		o.UsePathStyle = c.PathStyle
		o.Retryer = aws.NopRetryer{} // the Store retries: it has to know of each attempt
		o.HTTPClient = b.http
		o.Logger = logging.Nop{}
		o.DisableLogOutputChecksumValidationSkipped = true
	})
	return b, nil
}

func loadConfig(ctx context.Context, c Config) (aws.Config, error) {
	var opts []func(*awsconfig.LoadOptions) error
	if c.Region != "" {
		opts = append(opts, awsconfig.WithRegion(c.Region))
	}
	if c.Profile != "" {
		opts = append(opts, awsconfig.WithSharedConfigProfile(c.Profile))
	}
	if c.Anonymous {
		opts = append(opts, awsconfig.WithCredentialsProvider(aws.AnonymousCredentials{}))
	} else if c.AccessKey != "" {
		opts = append(opts, awsconfig.WithCredentialsProvider(credentials.NewStaticCredentialsProvider(c.AccessKey, c.SecretKey, "")))
	}
	cfg, err := awsconfig.LoadDefaultConfig(ctx, opts...)
	if err != nil {
		return cfg, fmt.Errorf("load AWS configuration: %w", err)
	}
	if cfg.Region == "" && c.Endpoint != "" {
		cfg.Region = "us-east-1"
	}
	if cfg.Region == "" {
		return cfg, fmt.Errorf("%w: no region given, and none in the environment or the AWS configuration", ErrConfig)
	}
	return cfg, nil
}

// optional is nil for the zero value.
func optional[T comparable](v T) *T {
	if v == *new(T) {
		return nil
	}
	return &v
}

// newHash is for a header. The SDK would send its own checksum after the body, which not every service understands.
func (b *s3Backend) newHash() hash.Hash { return crc32.NewIEEE() }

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

func (b *s3Backend) put(ctx context.Context, key string, body payload, o PutOptions) error {
	in := &s3.PutObjectInput{
		Bucket: &b.bucket, Key: &key, Body: body.reader(), ContentLength: aws.Int64(body.size()), ChecksumCRC32: &body.sum,
		Metadata: o.Metadata, IfNoneMatch: o.ifNoneMatch(),
		ServerSideEncryption: b.encryption, SSEKMSKeyId: b.kmsKey,
	}
	if !o.LockUntil.IsZero() {
		in.ObjectLockMode, in.ObjectLockRetainUntilDate = types.ObjectLockModeCompliance, &o.LockUntil
	}
	out, err := b.cli.PutObject(ctx, in)
	if err == nil {
		err = must("an ETag", out.ETag != nil)
	}
	// MinIO closes the connection after rejecting an upload, without "Connection: close".
	// The next upload on it would fail with an unknown outcome.
	if r := response(err); r != nil && r.Header.Get("Server") == "MinIO" {
		b.http.CloseIdleConnections()
	}
	return o.answer(err)
}

func (b *s3Backend) get(ctx context.Context, key string, r byteRange) (download, error) {
	out, err := b.cli.GetObject(ctx, &s3.GetObjectInput{Bucket: &b.bucket, Key: &key, Range: optional(r.header())})
	if err != nil {
		return download{}, answer(err)
	}
	if err := must("an ETag", out.ETag != nil); err != nil {
		_ = out.Body.Close() // only read from
		return download{}, err
	}
	return download{out.Body, out.ContentLength, out.Metadata, aws.ToString(out.ChecksumCRC32)}, nil
}

func (b *s3Backend) head(ctx context.Context, key string) (ObjectInfo, error) {
	out, err := b.cli.HeadObject(ctx, &s3.HeadObjectInput{Bucket: &b.bucket, Key: &key})
	if isBare404(err) {
		err = b.missing(ctx, key)
	}
	if err != nil {
		return ObjectInfo{}, err
	}
	return ObjectInfo{
		Key: key, Size: aws.ToInt64(out.ContentLength), ETag: aws.ToString(out.ETag),
		LastModified: aws.ToTime(out.LastModified), Metadata: out.Metadata,
	}, must("an ETag", out.ETag != nil)
}

// missing asks for an object of which HEAD said that it is not there. That answer has no
// body: it is the same when the bucket is not there, and when a proxy gave it.
func (b *s3Backend) missing(ctx context.Context, key string) error {
	out, err := b.cli.GetObject(ctx, &s3.GetObjectInput{Bucket: &b.bucket, Key: &key, Range: aws.String("bytes=0-0")})
	if err == nil {
		_ = out.Body.Close() // only read from
	}
	if err = answer(err); err == nil || errors.Is(err, errRange) {
		return errCameBack
	}
	return err
}

func (b *s3Backend) list(ctx context.Context, q listQuery) (page, error) {
	out, err := b.cli.ListObjectsV2(ctx, &s3.ListObjectsV2Input{
		Bucket: &b.bucket, Prefix: &q.prefix, StartAfter: optional(q.after), ContinuationToken: optional(q.token), MaxKeys: optional(q.limit),
	})
	if err != nil {
		return page{}, err
	}
	p := page{more: aws.ToBool(out.IsTruncated), next: aws.ToString(out.NextContinuationToken)}
	if r, ok := awsmiddleware.GetRawResponse(out.ResultMetadata).(*smithyhttp.Response); ok {
		p.header = r.Header
	}
	for _, o := range out.Contents {
		p.objects = append(p.objects, ObjectInfo{Key: aws.ToString(o.Key), Size: aws.ToInt64(o.Size), ETag: aws.ToString(o.ETag), LastModified: aws.ToTime(o.LastModified)})
	}
	return p, must("the bucket name", out.Name != nil) // any page of HTML reads as an empty listing
}

func (b *s3Backend) remove(ctx context.Context, d *deletion) error {
	ids := make([]types.ObjectIdentifier, len(d.targets))
	for i, t := range d.targets {
		ids[i].Key = &t.key
	}
	out, err := b.cli.DeleteObjects(ctx, &s3.DeleteObjectsInput{Bucket: &b.bucket, Delete: &types.Delete{Objects: ids, Quiet: aws.Bool(true)}}, d.askBefore, withMD5)
	if err != nil {
		return err
	}
	var errs []error
	for _, e := range out.Errors {
		errs = append(errs, fmt.Errorf("%s: %w", strings.TrimPrefix(aws.ToString(e.Key), d.prefix),
			&smithy.GenericAPIError{Code: aws.ToString(e.Code), Message: aws.ToString(e.Message)}))
	}
	return errors.Join(errs...)
}

// withMD5 adds the checksum that S3 has always had for this, and that services beside AWS
// may insist on.
func withMD5(o *s3.Options) {
	if o.BaseEndpoint != nil {
		o.APIOptions = append(o.APIOptions, smithyhttp.AddContentChecksumMiddleware)
	}
}

// askBefore lets Config.BeforeDelete stop a request that is signed.
func (d *deletion) askBefore(o *s3.Options) {
	o.APIOptions = append(o.APIOptions, func(stack *middleware.Stack) error {
		return stack.Finalize.Insert(middleware.FinalizeMiddlewareFunc("BeforeDelete",
			func(ctx context.Context, in middleware.FinalizeInput, next middleware.FinalizeHandler) (out middleware.FinalizeOutput, md middleware.Metadata, err error) {
				if err := d.permit(ctx); err != nil {
					return out, md, err
				}
				return next.HandleFinalize(ctx, in)
			}), "Signing", middleware.After)
	})
}
