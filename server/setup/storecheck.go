package setup

import (
	"context"
	"errors"

	"github.com/aws/smithy-go"

	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/s3segments/bucketkeys"
	"github.com/redoubtdb/redoubt/s3segments/conformance"
	"github.com/redoubtdb/redoubt/s3segments/storeurl"
	"github.com/redoubtdb/redoubt/server/founding"
	"github.com/redoubtdb/redoubt/server/roster"
)

// checkStore refuses a new installation on a store that fails a conformance check, or would expire the data.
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
	if err := s.checkLifecycleRules(ctx, bucket); err != nil {
		return err
	}

	switch err := s.verifyStore(ctx, bucket); {
	case conformance.IsViolation(err):
		return roster.Refusef("%v.\nThis store could lose acknowledged writes. `redoubt store check` shows the result of each check, and docs/operating/object-stores.md lists stores that work", err)
	case errors.Is(err, s3segments.ErrConfig), errors.Is(err, conformance.ErrNoDelete) && conformance.NeedsDelete(bucket.Store):
		return roster.Refusef("%v", err)
	case errors.Is(err, conformance.ErrNoDelete):
		s.log.Warn("the servers cannot delete objects, so the bucket will keep growing", "err", err)
	case err != nil:
		return err
	}
	return nil
}

// verifyStore has the errors of conformance.Verify.
func (s *setup) verifyStore(ctx context.Context, bucket founding.Bucket) error {
	folder := bucket.Folder(bucketkeys.ServerFolder)
	err := conformance.Verify(ctx, folder)
	usable := err == nil || (errors.Is(err, conformance.ErrNoDelete) && !conformance.NeedsDelete(folder))
	if !usable || s.request.QuickStoreCheck {
		return err
	}

	s.log.Info("checking the object store, which uploads and deletes 100 MB")
	return conformance.VerifyRest(ctx, folder)
}

// checkLifecycleRules accepts rules that it cannot read, because that permission is optional, and Azure shows none.
func (s *setup) checkLifecycleRules(ctx context.Context, bucket founding.Bucket) error {
	rules, err := bucket.HarmfulRulesBelow(ctx)
	if len(rules) > 0 {
		return roster.Refusef("the lifecycle rule %q deletes or archives objects under %s, which would destroy the log.\n"+
			"Remove the rule, limit it to another prefix, or choose another --store", rules[0], bucket.URL(""))
	}
	if api, ok := errors.AsType[smithy.APIError](err); ok && api.ErrorCode() == "NotImplemented" {
		return nil // the service has no such rules
	}
	if err != nil {
		s.log.Warn("cannot read the bucket's lifecycle rules: make sure that none expires or archives objects", "under", bucket.URL(""), "err", err)
	}
	return nil
}
