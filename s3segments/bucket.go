package s3segments

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	awsmiddleware "github.com/aws/aws-sdk-go-v2/aws/middleware"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/aws/smithy-go"
	smithyhttp "github.com/aws/smithy-go/transport/http"
	"github.com/redoubtdb/redoubt/internal/storage/bucketkeys"
)

// Clock lists one object and returns the service's time, cut to the second; zero if it does not
// tell. The time comes with a refusal too, whose cause it may be.
func (s *Store) Clock(ctx context.Context) (now time.Time, err error) {
	err = s.do(ctx, "ListObjectsV2", s.URL(""), 0, s.readClock(&now))
	return now, err
}

// ProbeClock is Clock with a single attempt, which neither begins nor ends an Outage.
func (s *Store) ProbeClock(ctx context.Context) (now time.Time) {
	_, _ = s.retry(ctx, request{op: "ListObjectsV2", what: s.URL(""), attempts: 1, probe: true, try: s.readClock(&now)})
	return now
}

func (s *Store) readClock(now *time.Time) attemptFunc {
	return func(ctx context.Context, _ *attempt) error {
		out, err := s.cli.ListObjectsV2(ctx, &s3.ListObjectsV2Input{Bucket: &s.bucket, Prefix: &s.prefix, MaxKeys: aws.Int32(1)})
		var refused *smithyhttp.ResponseError
		if err == nil {
			*now, _ = awsmiddleware.GetServerTime(out.ResultMetadata)
		} else if errors.As(err, &refused) && refused.Response != nil {
			*now, _ = http.ParseTime(refused.Response.Header.Get("Date"))
		}
		return err
	}
}

// Server lists one object and returns the Server header of the response, such as "AmazonS3".
// A proxy in between may have replaced or removed it.
func (s *Store) Server(ctx context.Context) (name string, err error) {
	err = s.do(ctx, "ListObjectsV2", s.URL(""), 0, func(ctx context.Context, _ *attempt) error {
		out, err := s.cli.ListObjectsV2(ctx, &s3.ListObjectsV2Input{Bucket: &s.bucket, Prefix: &s.prefix, MaxKeys: aws.Int32(1)})
		if err != nil {
			return err
		}
		if r, ok := awsmiddleware.GetRawResponse(out.ResultMetadata).(*smithyhttp.Response); ok {
			name = r.Header.Get("Server")
		}
		return nil
	})
	return name, err
}

// HarmfulRules names the bucket's lifecycle rules that delete the cluster's log or snapshots, or
// move them to where they cannot be read. It asks once: nodes need no right to, and many
// services have no such rules, so a refusal is no outage.
func (s *Store) HarmfulRules(ctx context.Context) (names []string, err error) {
	ctx, cancel := context.WithTimeout(ctx, s.timeout)
	defer cancel()
	out, err := s.cli.GetBucketLifecycleConfiguration(ctx, &s3.GetBucketLifecycleConfigurationInput{Bucket: &s.bucket})
	var api smithy.APIError
	switch {
	case errors.As(err, &api) && api.ErrorCode() == "NoSuchLifecycleConfiguration":
		return nil, nil
	case api != nil:
		return nil, api
	case err != nil:
		return nil, err
	}
	for _, rule := range out.Rules {
		if harms(rule) && (covers(rule, s.prefix+bucketkeys.Shards) || covers(rule, s.prefix+bucketkeys.Snapshots)) {
			names = append(names, cmp.Or(aws.ToString(rule.ID), "(unnamed)"))
		}
	}
	return names, nil
}

func harms(rule types.LifecycleRule) bool {
	expires := rule.Expiration != nil && (aws.ToInt32(rule.Expiration.Days) > 0 || rule.Expiration.Date != nil)
	archives := slices.ContainsFunc(rule.Transitions, func(t types.Transition) bool {
		return t.StorageClass == types.TransitionStorageClassGlacier || t.StorageClass == types.TransitionStorageClassDeepArchive
	})
	return rule.Status == types.ExpirationStatusEnabled && (expires || archives)
}

// covers reports whether a rule applies to any object in a folder. Redoubt's have no tags.
func covers(rule types.LifecycleRule, folder string) bool {
	//lint:ignore SA1019 buckets still have rules of the older form
	prefix := aws.ToString(rule.Prefix)
	if f := rule.Filter; f != nil {
		and := cmp.Or(f.And, &types.LifecycleRuleAndOperator{})
		if f.Tag != nil || len(and.Tags) > 0 {
			return false
		}
		prefix = cmp.Or(aws.ToString(f.Prefix), aws.ToString(and.Prefix), prefix)
	}
	return strings.HasPrefix(folder, prefix) || strings.HasPrefix(prefix, folder)
}
