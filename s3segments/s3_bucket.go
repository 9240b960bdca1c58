package s3segments

import (
	"cmp"
	"context"
	"slices"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
)

func (b *s3Backend) check(ctx context.Context) error {
	_, err := b.cli.HeadBucket(ctx, &s3.HeadBucketInput{Bucket: &b.bucket})
	if isBare404(err) {
		_, err = b.cli.ListObjectsV2(ctx, &s3.ListObjectsV2Input{Bucket: &b.bucket, MaxKeys: aws.Int32(1)})
	}
	return err
}

func (b *s3Backend) singleZone(context.Context) (string, error) { return "", nil }

func (b *s3Backend) harmfulRules(ctx context.Context, folders []string) (names []string, _ error) {
	out, err := b.cli.GetBucketLifecycleConfiguration(ctx, &s3.GetBucketLifecycleConfigurationInput{Bucket: &b.bucket})
	if hasCode(err, "NoSuchLifecycleConfiguration") {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	for _, rule := range out.Rules {
		if harms(rule) && covers(rule, folders...) {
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

// covers reports whether a rule applies to any object in the folders. Redoubt's have no tags.
func covers(rule types.LifecycleRule, folders ...string) bool {
	//lint:ignore SA1019 buckets still have rules of the older form
	prefix := aws.ToString(rule.Prefix)
	if f := rule.Filter; f != nil {
		and := cmp.Or(f.And, &types.LifecycleRuleAndOperator{})
		if f.Tag != nil || len(and.Tags) > 0 {
			return false
		}
		prefix = cmp.Or(aws.ToString(f.Prefix), aws.ToString(and.Prefix), prefix)
	}
	return reachesInto(prefix, folders)
}
