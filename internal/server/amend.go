package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/redoubtdb/redoubt/internal/crypto/masterkey"
	"github.com/redoubtdb/redoubt/internal/server/etcdstate"
	"github.com/redoubtdb/redoubt/internal/server/founding"
	"github.com/redoubtdb/redoubt/internal/server/home"
	"github.com/redoubtdb/redoubt/internal/server/peer"
	"github.com/redoubtdb/redoubt/internal/server/roster"
	"github.com/redoubtdb/redoubt/internal/server/timing"
	"github.com/redoubtdb/redoubt/internal/telemetry/audit"
)

var errStopping = errors.New("the server is stopping")

// amend makes the next revision. The supervisor does it, because a command may lack the service's way to the bucket.
func (s *supervisor) amend(ctx context.Context, a peer.Amendment) (err error) {
	defer func() { s.cfg.Audit.Record(withOutcome(a.Event, err)) }()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*timing.ChangeTimeout)
	defer cancel()
	for _, name := range a.Regions {
		if err := s.checkRegionHolds(ctx, name, a.Next.KeyFile().Keys().ID()); err != nil {
			return fmt.Errorf("the region of mirror store %s: %w. If it is lost, or has received the key in another way, add --skip-other-regions", name, err)
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.stopped:
		return errStopping
	case a.Next.Revision != s.secrets.Revision:
		return founding.ErrConcurrent
	}
	if a.Next.Revision, err = s.recordRevision(ctx, s.secrets.Adopt(a.Next)); err != nil {
		return errors.Join(err, s.revision.credentials.Update(s.secrets))
	}
	a.Event.Resource = fmt.Sprint("revision/", a.Next.Revision)
	return s.adoptRevision(a.Next)
}

func withOutcome(e audit.Event, err error) audit.Event {
	if err != nil {
		if e.Outcome, e.Reason = audit.Failed, fmt.Sprintf("%.1000s", err); roster.IsRefusal(err) {
			e.Outcome = audit.Denied
		}
	}
	return e
}

// recordRevision writes a revision with its own settings and access key, which proves that they work.
func (s *supervisor) recordRevision(ctx context.Context, next home.Secrets) (number int, err error) {
	err = s.withBucketOf(ctx, next, func(bucket founding.Bucket, record *founding.Record) (err error) {
		number, err = s.writeRevision(ctx, bucket, record, next)
		return err
	})
	if err != nil && number == 0 {
		err = fmt.Errorf("nothing was changed: %w", err)
	}
	return number, err
}

// writeRevision returns 0 if it has not tried the write.
func (s *supervisor) writeRevision(ctx context.Context, bucket founding.Bucket, record *founding.Record, next home.Secrets) (number int, _ error) {
	latest, err := bucket.LatestRevision(ctx)
	if err == nil {
		err = s.checkSuperseding(ctx, latest)
	}
	if err != nil {
		return 0, err
	}
	keys := next.KeyFile().Keys()
	if keys == nil { // KMS may no longer accept the former access key
		keys, err = masterkey.Open([]string{s.state().Shared.Key})
		if err = cmp.Or(err, s.revision.credentials.Update(next)); err != nil {
			return 0, err
		}
	}
	next.Revision = max(next.Revision, latest.Number) + 1
	revision, err := record.Seal(ctx, keys, s.self.ID, next)
	if err != nil {
		return 0, err
	}
	return next.Revision, bucket.Revise(ctx, revision)
}

// checkSuperseding lets this machine skip a revision only if its author has crashed before adopting it, or was removed.
func (s *supervisor) checkSuperseding(ctx context.Context, latest founding.Revision) error {
	if latest.Number <= s.secrets.Revision {
		return nil
	}
	if keys := s.secrets.KeyFile(); keys.Keys() != nil && !keys.Has(latest.Key.Key) {
		return roster.Refusef("the master key was rotated to %s since this directory was in use", latest.Key.Key)
	}
	author, listed := s.state().View.ByID(latest.Author)
	switch {
	case !listed && !s.status.Load().Quorum:
		return etcdstate.ErrNoQuorum // it may have joined since
	case !listed, author.ID == s.self.ID:
		return nil
	}
	theirs, err := peer.Revision.Call(ctx, s.peers, author, peer.None{})
	if err != nil {
		return fmt.Errorf("server %s has changed the settings, and does not answer: bring it back, or remove it: %w", author.Name, err)
	}
	if theirs.Revision > s.secrets.Revision {
		return founding.ErrConcurrent
	}
	return nil
}

// checkSameBucket refuses an endpoint that leads to another installation, or to a copy that lacks the latest writes.
// If the present endpoint is gone, etcd's record of the last heartbeat takes its place.
func (s *supervisor) checkSameBucket(ctx context.Context, other founding.Bucket, shared home.Shared) error {
	if shared.StoreEndpoint == s.state().Shared.StoreEndpoint {
		return nil
	}
	limited, cancel := context.WithTimeout(ctx, timing.EtcdTimeout)
	defer cancel()
	present, _ := s.bucket.Heartbeats(limited)
	n := s.state().View.Generation
	last, err := roster.LastHeartbeat(ctx, s.etcd)
	if present[n].Time.After(last) {
		last = present[n].Time
	}
	if last.IsZero() {
		return cmp.Or[error](err, roster.Refusal("neither the present endpoint nor etcd can show that the new one has the latest writes. Restore the present endpoint first"))
	}
	found, err := other.Heartbeats(ctx)
	if _, listed := found[n].View.ByID(s.self.ID); err == nil && (!listed || found[n].Time.Before(last)) {
		return roster.Refusal("that endpoint leads to another bucket, or a copy. To move the data, use a standby and a switchover")
	}
	return err
}

// checkRegionHolds looks for another installation's record that all its machines have a master key.
func (s *supervisor) checkRegionHolds(ctx context.Context, mirrorStore, key string) error {
	cfg, err := s.cfg.MirrorStore(mirrorStore)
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

// withBucketOf is founding.WithBucket for a revision, which must also lead to the same bucket as before. use may be nil.
func (s *supervisor) withBucketOf(ctx context.Context, next home.Secrets, use func(founding.Bucket, *founding.Record) error) error {
	state := s.state()
	state.Shared = next.Amend(state.Shared)
	return founding.WithBucket(ctx, s.dir, state, next, func(bucket founding.Bucket, record *founding.Record) error {
		if err := s.checkSameBucket(ctx, bucket, state.Shared); err != nil || use == nil {
			return err
		}
		return use(bucket, record)
	})
}
