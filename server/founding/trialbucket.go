package founding

import (
	"context"
	"fmt"
	"os"
	"strings"

	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/roster"
)

// WithBucket opens the bucket with settings that are not saved yet, and calls use if it holds the machine's installation.
func WithBucket(ctx context.Context, dir home.Dir, state home.State, secrets home.Secrets, use func(Bucket, *Record) error) error {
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
	bucket, err := Open(ctx, cfg)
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

// SameBucketAccess reports whether two settings reach the bucket in the same way.
func SameBucketAccess(a, b home.Shared) bool {
	return a.StoreEndpoint == b.StoreEndpoint && a.StorePathStyle == b.StorePathStyle && a.StoreCA == b.StoreCA && a.Region == b.Region &&
		a.StoreEncryption == b.StoreEncryption && a.StoreKMSKey == b.StoreKMSKey
}
