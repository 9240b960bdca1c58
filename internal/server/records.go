package server

import (
	"context"
	"errors"
	"time"

	"github.com/redoubtdb/redoubt/internal/crypto/masterkey"
	"github.com/redoubtdb/redoubt/internal/server/etcdstate"
	"github.com/redoubtdb/redoubt/internal/server/founding"
	"github.com/redoubtdb/redoubt/internal/server/home"
)

// recordsEvery is how often etcd's leader checks that the bucket still has the installation's record.
const recordsEvery = time.Minute

// keepRecords stores what a recovery and a rebuild need again, after the bucket was emptied.
func (s *supervisor) keepRecords(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, recordsEvery)
	defer cancel()
	if s.newer.Load() != nil || !etcdstate.Leads(ctx, s.local) {
		return nil
	}
	secrets, err := s.dir.Secrets()
	if err != nil {
		return err
	}
	restored, err := restoreRecords(ctx, s.bucket, s.state(), secrets)
	if restored {
		s.log.Warn("the bucket had lost the installation's record, which was stored again")
	}
	return err
}

// restoreRecords writes only to a bucket without any record, because one that is there may be another installation's.
// The record comes last: a rebuild must not find it without the revision, and an interrupted attempt is repeated.
func restoreRecords(ctx context.Context, bucket founding.Bucket, state home.State, secrets home.Secrets) (restored bool, _ error) {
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
	record := founding.Record{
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
		if err != nil && !errors.Is(err, founding.ErrConcurrent) {
			return false, err
		}
	}
	if err := bucket.SaveMachines(ctx, state.View.Machines); err != nil {
		return false, err
	}
	_, err = bucket.Claim(ctx, record, state.Self)
	return err == nil, err
}
