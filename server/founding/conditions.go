package founding

import (
	"context"
	"errors"
	"fmt"

	"github.com/redoubtdb/redoubt/s3segments"
)

// CheckConditions writes a generation's record again, unchanged, and expects the bucket to reject that.
// Errors include s3segments.ErrNoConditions.
func (b Bucket) CheckConditions(ctx context.Context, generation int) error {
	key := recordKey(generation)
	body, err := b.Get(ctx, key)
	if err != nil {
		return err
	}
	switch err = b.Put(ctx, key, body, s3segments.PutOptions{IfNoneMatch: true, NoReadBack: true}); {
	case errors.Is(err, s3segments.ErrExists):
		return nil
	case err == nil:
		return fmt.Errorf("%w: %s was written over", s3segments.ErrNoConditions, b.URL(key))
	}
	return err
}
