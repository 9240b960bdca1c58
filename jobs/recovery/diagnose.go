package recovery

import (
	"context"
	"errors"
	"fmt"
	"slices"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/rescue"
)

// Fault is why a shard needs a recovery.
type Fault string

// The faults that Diagnose finds.
const (
	EtcdLost     Fault = "lost"
	EtcdRestored Fault = "restored"
	Interrupted  Fault = "interrupted" // etcd has the shard, and nodes may still wait for the end of its recovery
	Foreign      Fault = "foreign"     // etcd has the shard, but another etcd owns its objects
)

// Finding is a shard that needs a recovery.
type Finding struct {
	Shard int   `json:"shard"`
	Fault Fault `json:"fault"`
	// Owner is the etcd to which its objects belong; nil if there is no record.
	Owner *s3segments.Owner `json:"owner,omitempty"`

	fence    *etcdfence.Shard
	unplaced error // an ErrUnknownEtcd
}

func (f Finding) String() string {
	switch f.Fault {
	case EtcdLost:
		return fmt.Sprintf("etcd has lost shard %d, which is in object storage", f.Shard)
	case EtcdRestored:
		return fmt.Sprintf("etcd was restored from a backup, and lacks acknowledged writes of shard %d", f.Shard)
	case Foreign:
		return fmt.Sprintf("the objects of shard %d belong to %v", f.Shard, f.Owner)
	}
	return fmt.Sprintf("a recovery of shard %d is running or was interrupted", f.Shard)
}

// Refusal is an s3segments.ErrNotOwner for a Foreign shard: only the operator can choose between two etcds.
func (f Finding) Refusal() error {
	if f.Fault != Foreign {
		return nil
	}
	return fmt.Errorf("shard %d: %w: to %v", f.Shard, s3segments.ErrNotOwner, f.Owner)
}

func (c Cluster) newRun(ctx context.Context, o Options) (*run, error) {
	stored, err := c.Fence.Topology(ctx)
	return &run{Cluster: c, o: o, stored: stored, clients: map[string]*clientv3.Client{}, published: map[string]etcdfence.Slots{}}, err
}

// Diagnose compares etcd with object storage and with what the nodes report. It loads no data, needs no key and changes
// nothing. In a Cluster without an etcd client, every shard is lost. A standby has no findings.
func (c Cluster) Diagnose(ctx context.Context, lostEtcds []string) (found []Finding, err error) {
	numbers, err := c.Repo.StoredShards(ctx)
	if err != nil || len(numbers) == 0 {
		return nil, err
	}
	if err := c.CheckRegion(ctx); errors.Is(err, ErrStandby) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	var r *run
	if c.Etcd != nil {
		if r, err = c.newRun(ctx, Options{LostEtcds: lostEtcds}); err != nil {
			return nil, err
		}
		if r.placement, err = c.Shard(0).Fence.Placement(ctx); err != nil {
			return nil, err
		}
	}
	for _, n := range numbers {
		f := Finding{Shard: n, Fault: EtcdLost}
		if f.Owner, err = c.Repo.ShardObjects(n).Owner(ctx); err == nil && r != nil {
			f.Fault, err = r.diagnose(ctx, &f)
		}
		if err != nil {
			return nil, fmt.Errorf("shard %d: %w", n, err)
		}
		if f.Fault != "" {
			found = append(found, f)
		}
	}
	return found, nil
}

// diagnose finds a shard's etcd, and returns its fault or "".
func (r *run) diagnose(ctx context.Context, f *Finding) (Fault, error) {
	n := f.Shard
	f.fence = r.Shard(n).Fence
	request, err := rescue.Open(r.Store, n).Request(ctx)
	if err != nil {
		return "", err
	}
	var fault Fault
	if r.stored.Shard(n) == nil || r.stored.Has(n) {
		fault, err = r.diagnoseMember(ctx, f)
	}
	if request == nil || fault != "" || err != nil {
		return fault, err
	}
	if request.Expired() { // it stops only nodes of earlier versions
		if st, err := f.fence.State(ctx); err != nil || st.Leader != nil {
			return "", err
		}
	}
	return Interrupted, nil
}

func (r *run) diagnoseMember(ctx context.Context, f *Finding) (_ Fault, err error) {
	s := &surveyed{number: f.Shard, fence: f.fence}
	if s.tombstone, err = r.Repo.Tombstone(ctx, s.number); err != nil {
		return "", err
	}
	asking, cancel := context.WithTimeout(ctx, etcdTimeout)
	defer cancel()
	st, err := s.fence.State(asking)
	if err == nil && !st.Initialized && s.number != 0 && r.placement[s.number] == "" {
		if err = r.readEtcds(ctx); err == nil {
			st, err = r.locate(ctx, s)
		}
	}
	if f.fence = s.fence; errors.Is(err, ErrUnknownEtcd) {
		f.unplaced = err
		return EtcdLost, nil
	} else if err != nil {
		return "", err
	}
	owned := owner(r.Repo, s.fence, s.number, "").Check(ctx)
	switch {
	case owned != nil && !errors.Is(owned, s3segments.ErrNotOwner):
		return "", owned
	case owned != nil && st.Initialized:
		return diagnoseDisowned(ctx, f)
	case owned != nil:
		return EtcdLost, nil
	case !st.Initialized:
		return r.diagnoseAbsent(ctx, s)
	case s.tombstone != nil:
		return EtcdRestored, nil
	}
	if behind, err := r.etcdIsBehind(ctx, s, st); !behind {
		return "", err
	}
	return EtcdRestored, nil
}

// diagnoseDisowned recognizes a recovery that has stored its new owner in etcd, and not yet in object storage.
func diagnoseDisowned(ctx context.Context, f *Finding) (Fault, error) {
	claim, err := f.fence.Claim(ctx)
	if own, _ := s3segments.DecodeOwner([]byte(claim.Value)); own != nil && f.Owner != nil && own.Generation > f.Owner.Generation {
		return EtcdRestored, nil
	}
	return Foreign, err
}

// diagnoseAbsent tells a lost shard from one that this etcd is creating or importing.
func (r *run) diagnoseAbsent(ctx context.Context, s *surveyed) (Fault, error) {
	if creating, err := claimedForImport(ctx, s.fence); creating || err != nil {
		return "", err
	}
	if left, err := r.Repo.DataLeft(ctx, s.number); left == "" {
		return "", err
	}
	return EtcdLost, nil
}

// etcdIsBehind reports whether object storage or a node has entries that etcd's log lacks.
func (r *run) etcdIsBehind(ctx context.Context, s *surveyed, st etcdfence.State) (bool, error) {
	if err := r.Repo.CheckHistory(ctx, s.number, s.fence); err != nil {
		return errors.Is(err, snapshot.ErrOtherHistory), err
	}
	if err := complete(ctx, s.fence, s.number); !errors.Is(err, ErrKnown) {
		return errors.Is(err, ErrInUse), err
	}
	reports, err := rescue.Open(r.Store, s.number).Reports(ctx)
	if err != nil {
		return false, err
	}
	return slices.ContainsFunc(reports, func(r rescue.Report) bool {
		return r.Epoch > st.Sealed.EpochBase && errors.Is(s.fence.Holds(ctx, r.Position()), etcdfence.ErrDiverged)
	}), ctx.Err()
}

// notInEtcd leaves out the reports that end in etcd's log head, or before the shard's last recovery.
func notInEtcd(ctx context.Context, fence *etcdfence.Shard, st etcdfence.State, all []rescue.Report) (rest []rescue.Report, _ error) {
	for _, r := range all {
		if r.Epoch <= st.Sealed.EpochBase {
			continue
		}
		switch err := fence.Holds(ctx, r.Position()); {
		case errors.Is(err, etcdfence.ErrDiverged), errors.Is(err, etcdfence.ErrTrimmed), errors.Is(err, etcdfence.ErrNotInitialized):
			rest = append(rest, r)
		case err != nil:
			return nil, err
		}
	}
	return rest, nil
}
