package operator

import (
	"context"

	"github.com/redoubtdb/redoubt/server/etcdstate"
	"github.com/redoubtdb/redoubt/server/founding"
	"github.com/redoubtdb/redoubt/server/peer"
	"github.com/redoubtdb/redoubt/server/roster"
)

// EtcdLoss changes nothing.
func (in *Installation) EtcdLoss(ctx context.Context) (l etcdstate.Loss) {
	for range 2 { // one failure may be an election
		if l = etcdstate.Assess(ctx, in.etcd, in.peers, in.reload()); !l.Lost || l.Certain {
			break
		}
	}
	return l
}

// ResetEtcd replaces a lost etcd with an empty one, and waits until the running servers use it. Their control planes
// stay stopped until FinishRecovery, and their nodes keep running. It needs force unless the loss is certain, and
// leaves an etcd with a quorum alone, also one that only CheckAbandoned finds.
func (in *Installation) ResetEtcd(ctx context.Context, force bool) error {
	// One survey serves both checks. The supervisor repeats it, in case this one has met an election.
	s, quorum := in.Survey(ctx)
	l := etcdstate.LossIn(s, quorum)
	if !l.Lost && !l.Recovering {
		return nil
	}
	if err := in.checkAbandoned(ctx, func(context.Context) (roster.Survey, bool) { return s, quorum }); err != nil {
		return err
	}
	if l.Lost {
		if _, err := peer.ResetEtcd.Call(ctx, in.peers, in.State.Self, force); err != nil {
			return err
		}
	}
	return in.awaitAll(ctx)
}

// FinishRecovery starts the control planes, and waits until they answer. silent names the servers that were
// unreachable when the recovery began.
func (in *Installation) FinishRecovery(ctx context.Context, silent ...string) error {
	_ = in.replaceLostNodes(ctx, silent) // otherwise the control plane does, after its grace period
	if err := in.write(ctx, func(ctx context.Context) error { return roster.FinishRecovery(ctx, in.etcd) }); err != nil {
		return err
	}
	return in.awaitAll(ctx)
}

// CheckAbandoned returns a Refusal if servers that this machine cannot reach have a quorum. It changes nothing. The
// first call may take a quarter of a minute.
func (in *Installation) CheckAbandoned(ctx context.Context) error {
	return in.checkAbandoned(ctx, in.Survey)
}

func (in *Installation) checkAbandoned(ctx context.Context, survey func(context.Context) (roster.Survey, bool)) error {
	bucket, err := founding.Open(ctx, in.Dir.StoreConfig(in.State.Shared))
	if err != nil {
		return err
	}
	defer bucket.Close()
	if _, err := in.liveness.Read(ctx, bucket); err != nil { // the watch runs while the survey waits for silent servers
		return err
	}
	s, quorum := survey(ctx)
	own := 0
	if quorum {
		own = s.Generation
	}
	return in.liveness.Run(ctx, bucket, s, own)
}
