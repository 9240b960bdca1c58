package setup

import (
	"cmp"
	"context"

	"github.com/redoubtdb/redoubt/server/founding"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/timing"
)

// CheckBucketCommand is the subcommand of `redoubt server` that calls CheckBucket.
const CheckBucketCommand = "check-bucket"

// CheckBucket reads the bucket as a server would that starts in this process's environment, without a shared access key.
func CheckBucket(ctx context.Context, dir home.Dir) error {
	state, noState := dir.Load()
	secrets, err := dir.Secrets()
	if err = cmp.Or(noState, err); err != nil {
		return err
	}
	next := secrets
	next.AccessKey = new(state.Shared.NoKey())
	state.Shared.UseEnv(secrets.Adopt(next).Env)
	bucket, err := founding.Open(ctx, dir.StoreConfig(state.Shared))
	if err != nil {
		return err
	}
	defer bucket.Close()
	ctx, cancel := context.WithTimeout(ctx, timing.ChangeTimeout)
	defer cancel()
	_, err = bucket.Latest(ctx)
	return err
}
