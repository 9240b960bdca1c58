package founding

import (
	"context"
	"errors"

	"github.com/redoubtdb/redoubt/internal/crypto/masterkey"
	"github.com/redoubtdb/redoubt/server/home"
)

// RestoreRecords writes only to a bucket without any record, because one that is there may be another installation's.
// The record comes last: a rebuild must not find it without the revision, and an interrupted attempt is repeated.
func RestoreRecords(ctx context.Context, bucket Bucket, state home.State, secrets home.Secrets) (restored bool, _ error) {
	latest, err := bucket.Latest(ctx)
	if err != nil || latest != nil {
		return false, err
	}
	shared, keys := state.Shared, secrets.KeyFile().Keys()
	if keys == nil { // it is in KMS
		if keys, err = masterkey.Open([]string{shared.Key}); err != nil {
			return false, err
		}
	}
	record := Record{
		Generation: state.View.Generation - 1, // Claim writes the next one
		Key:        shared.Key, EndpointAddress: shared.EndpointAddress, Defaults: shared.Defaults, FinalSnapshots: shared.FinalSnapshots,
		MemoryReserve: shared.MemoryReserve,
	}
	if err := record.Wrap(ctx, keys, secrets.Authorities); err != nil {
		return false, err
	}
	if secrets.Revision > 0 {
		revision, err := record.Seal(ctx, keys, state.Self.ID, secrets)
		if err == nil {
			err = bucket.Revise(ctx, revision)
		}
		if err != nil && !errors.Is(err, ErrConcurrent) {
			return false, err
		}
	}
	if err := bucket.SaveMachines(ctx, state.View.Machines); err != nil {
		return false, err
	}
	_, err = bucket.Claim(ctx, record, state.Self)
	return err == nil, err
}
