package recovery

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot"
)

// ErrInUse: nodes of the shard are running, or were until a moment ago.
var ErrInUse = errors.New("recovery: the shard has running nodes")

const (
	// vacantAfter is how long registrations and leases of dead nodes are waited for:
	// an etcd that was started from a copy gives them their whole time once more.
	vacantAfter = 10 * time.Second
	vacantPoll  = 250 * time.Millisecond
)

// checkOutdated returns nil if a shard that etcd knows needs a recovery. Errors: ErrKnown, ErrInUse.
func checkOutdated(ctx context.Context, repo *snapshot.Repo, fence *etcdfence.Shard, shard int) error {
	owned, err := owner(repo, fence, shard, "").Check(ctx), repo.CheckHistory(ctx, shard, fence)
	switch {
	case owned != nil && !errors.Is(owned, s3segments.ErrNotOwner):
		return owned
	case err != nil && !errors.Is(err, snapshot.ErrOtherHistory):
		return err
	case owned == nil && err == nil:
		return complete(ctx, fence, shard)
	}
	return nil
}

// prepareOutdated prepares a shard whose etcd was put back to an earlier state, or has lost the
// shard's objects to another etcd. Whoever else may work with them stops first. What is
// given up is copied; then etcd changes, in one transaction that compares what was read;
// then the originals go, so that one history is left. When it is interrupted it can be
// run again.
func prepareOutdated(ctx context.Context, repo *snapshot.Repo, fence *etcdfence.Shard, shard int, o Options) (*prepared, error) {
	if !o.DryRun {
		if _, err := owner(repo, fence, shard, byRecovery).Renew(ctx); err != nil {
			return nil, err
		}
	}
	p, err := repo.Part(ctx, shard, fence)
	if err != nil {
		return nil, err
	}
	rec, err := repo.Interrupted(ctx, p)
	if err != nil {
		return nil, err
	}
	if rec != nil {
		return &prepared{rec, func(ctx context.Context) error { return repo.Discard(ctx, rec) }}, nil
	}
	if rec, err = choose(ctx, repo, fence, p, o); err != nil {
		return nil, err
	}
	return &prepared{rec, func(ctx context.Context) error {
		rec.EpochBase += spare
		if err := change(ctx, repo, fence, p, rec); err != nil {
			return err
		}
		return repo.Discard(ctx, rec)
	}}, nil
}

// complete says why there is nothing to recover, or who has what etcd lacks all the same.
func complete(ctx context.Context, fence *etcdfence.Shard, shard int) error {
	nodes, err := fence.Nodes(ctx)
	if err != nil {
		return err
	}
	st, err := fence.State(ctx) // after the nodes: a sound log has all that they had by then
	if err != nil {
		return err
	}
	for _, n := range nodes {
		if n.Shard == shard && n.Applied > st.Tail {
			return fmt.Errorf("%w: etcd was restored from a backup. Its log ends with entry %d, %s at %s has applied entry %d, "+
				"and object storage lacks the entries in between. Bring back the newer etcd, run `redoubt recover --all`, or save those entries with `redoubt snapshot create --from-node %[4]s`, stop all nodes and run this command again", ErrInUse, st.Tail, n.ID, n.Address, n.Applied)
		}
	}
	return fmt.Errorf("%w, and its log is up to date with object storage for shard %d", ErrKnown, shard)
}

// choose decides which history the shard goes on with, and shows that it can.
func choose(ctx context.Context, repo *snapshot.Repo, fence *etcdfence.Shard, p *snapshot.Parting, o Options) (*snapshot.Recovered, error) {
	// Without anything of its own in object storage, only epochs are to be put right.
	if o.KeepEtcd || p.Stored.Empty() {
		return repo.KeepEtcd(ctx, p, fence)
	}
	return repo.Recover(ctx, p.Shard, snapshot.RecoverOptions{UpTo: o.UpTo, Progress: o.Progress, Parting: p})
}

// change keeps what is given up and tells etcd where the log goes on.
func change(ctx context.Context, repo *snapshot.Repo, fence *etcdfence.Shard, p *snapshot.Parting, rec *snapshot.Recovered) error {
	next := rec.Sealed(time.Now())
	var head snapshot.Head // with entries to be kept
	if rec.KeptEtcd {
		next = p.State.Sealed
		next.EpochBase = rec.EpochBase
	} else if p.Etcd.Head {
		head = fence
	}
	if err := repo.PutAside(ctx, rec, p.State, head); err != nil {
		return err
	}
	return fence.Rebuild(ctx, p.State, next)
}

// vacant waits until nobody leads the shard and no node of it is registered. ErrInUse
// when some stay.
func vacant(ctx context.Context, fence *etcdfence.Shard, shard int, o Options) error {
	if o.DryRun && !o.rehearsal {
		return nil // it may look while they run
	}
	for until := time.Now().Add(vacantAfter); ; {
		there, err := inhabitants(ctx, fence, shard)
		switch {
		case err != nil:
			return err
		case len(there) == 0:
			return nil
		case time.Now().After(until):
			return fmt.Errorf("%w: %s. Data that exists only in their memory is lost when they stop: "+
				"run `redoubt recover --all`, or save it with `redoubt snapshot create --from-node`, then stop them; dead nodes stay listed until their leases expire", ErrInUse, strings.Join(there, ", "))
		}
		select {
		case <-time.After(vacantPoll):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// inhabitants are the shard's primary and nodes as etcd knows them.
func inhabitants(ctx context.Context, fence *etcdfence.Shard, shard int) ([]string, error) {
	var there []string
	st, err := fence.State(ctx)
	if err != nil {
		return nil, err
	}
	if st.Leader != nil {
		there = append(there, "the primary "+st.Leader.NodeID)
	}
	nodes, err := fence.Nodes(ctx)
	for _, n := range nodes {
		if n.Shard == shard {
			there = append(there, fmt.Sprintf("%s at %s with the log up to entry %d", n.ID, n.Address, n.Applied))
		}
	}
	return there, err
}
