package setup

import (
	"context"
	"errors"

	"github.com/redoubtdb/redoubt/internal/bucket/conformance"
	"github.com/redoubtdb/redoubt/internal/server/founding"
	"github.com/redoubtdb/redoubt/internal/server/roster"
	"github.com/redoubtdb/redoubt/internal/storage/bucketkeys"
	"github.com/redoubtdb/redoubt/internal/storage/storeurl"
	"github.com/redoubtdb/redoubt/s3segments"
)

// checkStore refuses a new installation on a store that fails the quick conformance check.
func (s *setup) checkStore(ctx context.Context, bucket founding.Bucket) error {
	if storeurl.ServiceOf(bucket.URL("")) == storeurl.Azure { // on S3, Check needs access to the whole bucket
		if err := bucket.Check(ctx); errors.Is(err, s3segments.ErrConfig) {
			return roster.Refusef("%v", err)
		}
	}
	if setting, err := bucket.SingleZone(ctx); err != nil {
		s.log.Warn("cannot tell whether the store is zone-redundant", "err", err)
	} else if setting != "" {
		s.log.Warn("the store keeps its objects in one zone, whose loss can lose acknowledged writes: use zone-redundant storage", "setting", setting)
	}
	switch err := conformance.Verify(ctx, bucket.Folder(bucketkeys.ServerFolder)); {
	case conformance.IsViolation(err):
		return roster.Refusef("%v.\nThis store could lose acknowledged writes. `redoubt store check` runs all checks, and docs/operating/object-stores.md lists stores that work", err)
	case errors.Is(err, s3segments.ErrConfig), errors.Is(err, conformance.ErrNoDelete) && conformance.NeedsDelete(bucket.Store):
		return roster.Refusef("%v", err)
	case errors.Is(err, conformance.ErrNoDelete):
		s.log.Warn("the servers cannot delete objects, so the bucket will keep growing", "err", err)
	case err != nil:
		return err
	}
	return nil
}
