package server

import (
	"context"
	"fmt"
	"os"
	"strings"

	"github.com/redoubtdb/redoubt/internal/server/founding"
	"github.com/redoubtdb/redoubt/internal/server/home"
	"github.com/redoubtdb/redoubt/internal/server/roster"
)

// withBucket opens the bucket with settings that are not saved yet, and calls use if it holds the machine's installation.
func withBucket(ctx context.Context, dir home.Dir, state home.State, secrets home.Secrets, use func(founding.Bucket, *founding.Record) error) error {
	shared := state.Shared
	if shared.StoreKMSKey != "" && !strings.HasPrefix(shared.StoreEncryption, "aws:kms") {
		return roster.Refusal("--store-kms-key needs --store-encryption aws:kms")
	}
	if shared.StoreCA != "" {
		temp, err := os.MkdirTemp(dir.Path(home.Run), "trial")
		if err != nil {
			return err
		}
		defer os.RemoveAll(temp)
		dir = home.Dir(temp)
		if err := dir.WriteStoreCA(shared); err != nil {
			return err
		}
	}
	cfg := dir.StoreConfig(shared)
	if key, set := secrets.SharedKey(); set {
		cfg.AccessKey, cfg.SecretKey = key.ID, key.Secret
	}
	bucket, err := founding.Open(ctx, cfg)
	if err != nil {
		return err
	}
	defer bucket.Close()
	switch record, err := bucket.Latest(ctx); {
	case err != nil:
		return fmt.Errorf("the bucket cannot be read with these settings: %w", err)
	case record == nil || record.Generation != state.View.Generation:
		return roster.Refusef("%s does not hold this machine's installation with these settings", bucket.URL(""))
	default:
		return use(bucket, record)
	}
}

// withBucketOf is withBucket for a revision, which must also lead to the same bucket as before. use may be nil.
func (s *supervisor) withBucketOf(ctx context.Context, next home.Secrets, use func(founding.Bucket, *founding.Record) error) error {
	state := s.state()
	state.Shared = next.Amend(state.Shared)
	return withBucket(ctx, s.dir, state, next, func(bucket founding.Bucket, record *founding.Record) error {
		if err := s.checkSameBucket(ctx, bucket, state.Shared); err != nil || use == nil {
			return err
		}
		return use(bucket, record)
	})
}
