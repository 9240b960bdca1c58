package s3segments

import (
	"context"
	"fmt"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
)

// ListAfter is List for the keys that come after one, which need not exist. With ""
// it is all of them.
func (s *Store) ListAfter(ctx context.Context, prefix, after string, fn func(ObjectInfo) error) error {
	return s.listAfter(ctx, prefix, after, 0, fn)
}

// listAfter is ListAfter with so many keys on the first page; 0: as many as on the others.
func (s *Store) listAfter(ctx context.Context, prefix, after string, firstPage int32, fn func(ObjectInfo) error) error {
	in := s3.ListObjectsV2Input{Bucket: &s.bucket, Prefix: s.key(prefix)}
	if after != "" {
		in.StartAfter = s.key(after)
	}
	if firstPage > 0 {
		in.MaxKeys = &firstPage
	}
	for ; ; in.MaxKeys = nil {
		var page *s3.ListObjectsV2Output
		err := s.do(ctx, "ListObjectsV2", prefix, 0, func(ctx context.Context, _ *attempt) (err error) {
			page, err = s.cli.ListObjectsV2(ctx, &in)
			if err == nil { // any page of HTML reads as an empty listing
				err = must("the bucket name", page.Name != nil)
			}
			return err
		})
		if err != nil {
			return err
		}
		for _, o := range page.Contents {
			info := ObjectInfo{
				Key:  strings.TrimPrefix(aws.ToString(o.Key), s.prefix),
				Size: aws.ToInt64(o.Size), ETag: aws.ToString(o.ETag), LastModified: aws.ToTime(o.LastModified),
			}
			if err := fn(info); err != nil {
				return err
			}
		}
		if !aws.ToBool(page.IsTruncated) {
			return nil
		}
		if in.ContinuationToken = page.NextContinuationToken; aws.ToString(in.ContinuationToken) == "" {
			return fmt.Errorf("ListObjectsV2 %s: %w: a truncated page has no continuation token", prefix, errBody)
		}
	}
}
