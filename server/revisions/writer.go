package revisions

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/internal/crypto/masterkey"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/server/etcdstate"
	"github.com/redoubtdb/redoubt/server/founding"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/peer"
	"github.com/redoubtdb/redoubt/server/roster"
	"github.com/redoubtdb/redoubt/server/timing"
)

// Writer stores revisions in the bucket. Its methods take the present secrets, which must not change during a call.
type Writer struct {
	Dir         home.Dir
	Self        roster.Machine
	Etcd        *clientv3.Client
	Peers       peer.Client
	Bucket      founding.Bucket
	Credentials *home.CredentialsFile
	State       func() home.State
	Status      func() *roster.Status
}

// Record writes a revision with its own settings and access key, which proves that they work.
func (w Writer) Record(ctx context.Context, present, next home.Secrets) (number int, err error) {
	err = w.withBucketOf(ctx, next, func(bucket founding.Bucket, record *founding.Record) (err error) {
		number, err = w.writeRevision(ctx, bucket, record, present, next)
		return err
	})
	if err != nil && number == 0 {
		err = fmt.Errorf("nothing was changed: %w", err)
	}
	return number, err
}

// writeRevision returns 0 if it has not tried the write.
func (w Writer) writeRevision(ctx context.Context, bucket founding.Bucket, record *founding.Record, present, next home.Secrets) (number int, _ error) {
	latest, err := bucket.LatestRevision(ctx)
	if err == nil {
		err = w.CheckSuperseding(ctx, present, latest)
	}
	if err != nil {
		return 0, err
	}
	keys := next.KeyFile().Keys()
	if keys == nil { // KMS may no longer accept the former access key
		keys, err = masterkey.Open([]string{w.State().Shared.Key})
		if err = cmp.Or(err, w.Credentials.Update(next)); err != nil {
			return 0, err
		}
	}
	next.Revision = max(next.Revision, latest.Number) + 1
	revision, err := record.Seal(ctx, keys, w.Self.ID, next)
	if err != nil {
		return 0, err
	}
	return next.Revision, bucket.Revise(ctx, revision)
}

// CheckSuperseding lets this machine skip a revision only if its author has crashed before adopting it, or was removed.
func (w Writer) CheckSuperseding(ctx context.Context, present home.Secrets, latest founding.Revision) error {
	if latest.Number <= present.Revision {
		return nil
	}
	if keys := present.KeyFile(); keys.Keys() != nil && !keys.Has(latest.Key.Key) {
		return roster.Refusef("the master key was rotated to %s since this directory was in use", latest.Key.Key)
	}
	author, listed := w.State().View.ByID(latest.Author)
	switch {
	case !listed && !w.Status().Quorum:
		return etcdstate.ErrNoQuorum // it may have joined since
	case !listed, author.ID == w.Self.ID:
		return nil
	}
	theirs, err := peer.Revision.Call(ctx, w.Peers, author, peer.None{})
	if err != nil {
		return fmt.Errorf("server %s has changed the settings, and does not answer: bring it back, or remove it: %w", author.Name, err)
	}
	if theirs.Revision > present.Revision {
		return founding.ErrConcurrent
	}
	return nil
}

// withBucketOf is founding.WithBucket for a revision, which must also lead to the same bucket as before. use may be nil.
func (w Writer) withBucketOf(ctx context.Context, next home.Secrets, use func(founding.Bucket, *founding.Record) error) error {
	state := w.State()
	state.Shared = next.Amend(state.Shared)
	return founding.WithBucket(ctx, w.Dir, state, next, func(bucket founding.Bucket, record *founding.Record) error {
		if err := w.checkSameBucket(ctx, bucket, state.Shared); err != nil || use == nil {
			return err
		}
		return use(bucket, record)
	})
}

// checkSameBucket refuses an endpoint that leads to another installation, or to a copy that lacks the latest writes.
// If the present endpoint is gone, etcd's record of the last heartbeat takes its place.
func (w Writer) checkSameBucket(ctx context.Context, other founding.Bucket, shared home.Shared) error {
	if shared.StoreEndpoint == w.State().Shared.StoreEndpoint {
		return nil
	}
	limited, cancel := context.WithTimeout(ctx, timing.EtcdTimeout)
	defer cancel()
	present, _ := w.Bucket.Heartbeats(limited)
	n := w.State().View.Generation
	last, err := roster.LastHeartbeat(ctx, w.Etcd)
	if present[n].Time.After(last) {
		last = present[n].Time
	}
	if last.IsZero() {
		return cmp.Or[error](err, roster.Refusal("neither the present endpoint nor etcd can show that the new one has the latest writes. Restore the present endpoint first"))
	}
	found, err := other.Heartbeats(ctx)
	if _, listed := found[n].View.ByID(w.Self.ID); err == nil && (!listed || found[n].Time.Before(last)) {
		return roster.Refusal("that endpoint leads to another bucket, or a copy. To move the data, use a standby and a switchover")
	}
	return err
}

// CheckRegionHolds looks for another installation's record that all its machines have a master key.
func CheckRegionHolds(ctx context.Context, locate func(name string) (s3segments.Config, error), mirrorStore, key string) error {
	cfg, err := locate(mirrorStore)
	if err != nil {
		return err
	}
	bucket, err := founding.Open(ctx, cfg)
	if err != nil {
		return err
	}
	defer bucket.Close()
	latest, err := bucket.LatestRevision(ctx)
	if err == nil && !slices.Contains(latest.HeldKeys, key) {
		return roster.Refusal("it does not have the new key: run `redoubt server rotate master-key --from FILE` there first")
	}
	return err
}

// TrustCAAction is the audit action of the step that creates CAs.
const TrustCAAction = "server.trust-ca"
