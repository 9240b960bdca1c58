package controlstate

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/store"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdauth"
	"github.com/redoubtdb/redoubt/internal/etcd/etcderr"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdkeys"
)

// Restore halts the control planes, takes the copy over, and writes it to etcd, except for the nodes' assignments.
// An etcd that is Current keeps its own state. The result is that of Inspect before any change. Error: ErrNoCopy.
func (b *Backup) Restore(ctx context.Context) (*Report, error) {
	s, report, err := b.takeOver(ctx)
	for errors.Is(err, errRace) {
		s, report, err = b.takeOver(ctx)
	}
	if err != nil || s.marker.Recovery.Restored {
		return report, err
	}
	if err := b.apply(ctx, s); err != nil {
		return nil, fmt.Errorf("restore the control plane's state: %w", err)
	}
	s.marker.Recovery.Restored = true
	return report, s.marker.write(ctx, b.etcd)
}

// Refusal is the error with which Restore would refuse to begin, or nil.
func (r *Report) Refusal() error {
	switch {
	case r.origin == Foreign:
		return Foreign.Err()
	case r.origin == Lost && len(r.Dropped) > 0:
		return fmt.Errorf("this etcd has clusters that the state in the bucket does not (%s): check --etcd and --store, or recover into an empty etcd",
			strings.Join(r.Dropped, ", "))
	case len(r.newer) > 0:
		return fmt.Errorf("this etcd has clusters that are newer than the state in the bucket (%s), and the recovery would delete their logs: recover into an empty etcd",
			strings.Join(r.newer, ", "))
	}
	return nil
}

// takeOver marks etcd as recovering, and makes it the copy's owner. Error: errRace.
func (b *Backup) takeOver(ctx context.Context) (survey, *Report, error) {
	s, err := b.survey(ctx)
	if err != nil {
		return s, nil, err
	}
	report, err := s.report()
	from := s.origin()
	switch {
	case err != nil:
		return s, nil, err
	case report.Refusal() != nil:
		return s, nil, report.Refusal()
	case report.Condition == Recovering && s.owned():
		return s, report, nil
	case report.Condition == Recovering && from == Current && !slices.Contains(s.marker.IDs, s.newest.id()):
		from = Superseded
	}
	s.marker.Installation, s.marker.Owner, s.marker.Recovery = s.newest.Installation, rand.Text(), &progress{From: from}
	_, err = b.publish(ctx, &s.marker, s.newest, s.saved, s.newest.Saved)
	return s, report, err
}

// owned reports whether this etcd has published the newest generation under its present owner ID.
func (s survey) owned() bool {
	return s.marker.Owner == s.newest.Owner && slices.Contains(s.marker.IDs, s.newest.id())
}

// apply writes the copy to etcd, for as long as the marker is unchanged.
func (b *Backup) apply(ctx context.Context, s survey) (err error) {
	if err := b.endElection(ctx); err != nil || s.origin() == Current {
		return err
	}
	if err := b.removeDeleted(ctx, s); err != nil {
		return err
	}
	if s.live, err = readState(ctx, b.etcd); err != nil {
		return err
	}
	want, err := s.wanted()
	if err != nil {
		return err
	}
	if err := s.marker.commitAll(ctx, b.etcd, append(difference(s.live.Keys, want), difference(nil, s.saved.Events)...)); err != nil {
		return err
	}
	return b.admitClusters(ctx, s.saved.Keys)
}

// endElection fences a reconciler that has not seen the marker yet.
func (b *Backup) endElection(ctx context.Context) error {
	resp, err := b.etcd.Get(ctx, leaderPrefix, clientv3.WithPrefix())
	if err != nil {
		return err
	}
	for _, kv := range resp.Kvs {
		if _, err := b.etcd.Revoke(ctx, clientv3.LeaseID(kv.Lease)); err != nil && !etcderr.LeaseGone(err) {
			return err
		}
	}
	return nil
}

// removeDeleted removes the nodes, logs and etcd users that a backup of etcd has brought back.
func (b *Backup) removeDeleted(ctx context.Context, s survey) error {
	if err := b.stopRevived(ctx, s); err != nil {
		return err
	}
	dropped, err := s.dropped()
	if err != nil {
		return err
	}
	for _, c := range dropped {
		if err := etcdauth.RevokeCluster(ctx, b.etcd, c.inEtcd()); err != nil {
			return err
		}
		if c.status.DataOrigin == spec.DataFound {
			continue // its deletion has kept the data
		}
		if _, err := s.marker.commit(ctx, b.etcd, clientv3.OpDelete(etcdkeys.Cluster(c.Spec.Name), clientv3.WithPrefix())); err != nil {
			return err
		}
	}
	for _, host := range s.live.Hosts {
		if s.origin() == Lost || slices.Contains(s.saved.Hosts, host) {
			continue
		}
		if err := etcdauth.RevokeHost(ctx, b.etcd, host); err != nil {
			return err
		}
	}
	return nil
}

func (c cluster) inEtcd() etcdauth.Cluster {
	return etcdauth.Cluster{Name: c.Spec.Name, Created: c.Created, Shards: 1}
}

// admitClusters creates the etcd users of the clusters whose nodes have a certificate for one.
func (b *Backup) admitClusters(ctx context.Context, keys values) error {
	clusters, err := clustersIn(keys)
	if err != nil {
		return err
	}
	nodes, err := nodesIn(keys)
	if err != nil {
		return err
	}
	for _, c := range clusters {
		if !slices.ContainsFunc(nodes, func(n node) bool { return n.Cluster == c.Spec.Name && n.Etcd != nil }) {
			continue
		}
		if err := etcdauth.AdmitCluster(ctx, b.etcd, c.inEtcd()); err != nil {
			return err
		}
	}
	return nil
}

// Finish ends a recovery: agents start the nodes, and the control planes resume. It does nothing if none has begun.
func (b *Backup) Finish(ctx context.Context) error {
	s, err := b.survey(ctx)
	switch {
	case err != nil:
		return err
	case s.condition() != Recovering:
		return s.condition().Err()
	case !s.marker.Recovery.Restored:
		return Recovering.Err()
	case !s.owned():
		return Superseded.Err()
	}
	ops, err := markUnavailable(s.live.Keys)
	if err != nil {
		return err
	}
	if s.origin() != Current {
		for name, value := range s.saved.Keys.under(assignedPrefix) {
			ops = append(ops, clientv3.OpPut(assignedPrefix+name, string(value)))
		}
	}
	s.marker.Recovery = nil
	if err := s.marker.commitAll(ctx, b.etcd, append(ops, clientv3.OpPut(markerKey, encode(s.marker)))); err != nil {
		return fmt.Errorf("complete the recovery of the control plane's state: %w", err)
	}
	return nil
}

// markUnavailable changes available clusters to modifying, which the reconciler keeps until they serve.
func markUnavailable(keys values) (ops []clientv3.Op, _ error) {
	clusters, err := clustersIn(keys)
	for _, c := range clusters {
		if c.status.Status != spec.Available && c.status.Status != spec.Snapshotting {
			continue
		}
		c.status.Status, c.status.PendingChanges = spec.Modifying, []string{"starting after a recovery"}
		for i := range c.status.Shards {
			c.status.Shards[i].Status = spec.Modifying
		}
		c.Status = []byte(encode(c.status))
		ops = append(ops, store.PutCluster(c.Resource))
	}
	return ops, err
}
