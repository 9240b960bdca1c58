package ownership

import (
	"context"
	"fmt"

	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot"
)

// Begin makes sure that a shard which its etcd does not know may begin with nothing:
// object storage holds no data of it, and the folder is this etcd's from now on. Next
// the shard is initialized.
//
// An owner whose cluster has stored nothing yet may have begun a moment ago. Only who
// is alone with the folder, and knows that no other etcd uses it, takes it over.
//
// Errors: snapshot.ErrDataLeft, s3segments.ErrNotOwner.
func (s Shard) Begin(ctx context.Context, repo *snapshot.Repo, alone bool) (s3segments.Owner, error) {
	left, err := repo.DataLeft(ctx, s.Objects.Number())
	if err != nil {
		return s3segments.Owner{}, err
	}
	if left != "" {
		return s3segments.Owner{}, fmt.Errorf("%w: %s; %s", snapshot.ErrDataLeft, left, s.Whose(ctx))
	}
	return s.settle(ctx, alone)
}
