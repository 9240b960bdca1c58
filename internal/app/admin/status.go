package admin

import (
	"context"
	"errors"
	"fmt"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/crypto/keyring"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/internal/storage/autosnap"
	"github.com/redoubtdb/redoubt/snapshot"
)

// Status is the state of a cluster in etcd and object storage.
type Status struct {
	Cluster string        `json:"cluster"`
	Shards  []ShardStatus `json:"shards"`
	// Unowned and Migrations concern all shards of a sharded cluster, whichever are selected. Slots that are being
	// handed over to a shard with a primary do not count as unowned.
	Unowned    slot.Set    `json:"unowned_slots,omitzero"`
	Migrations []Migration `json:"migrations,omitempty"`
	// EtcdSpace is set if etcd is full or nearly full.
	EtcdSpace *SpaceStatus `json:"etcd_space,omitempty"`
	// SnapshotsError is set if object storage could not be read.
	SnapshotsError string `json:"snapshots_error,omitempty"`
	// Retention is the nodes' log retention; nil if no node reports one.
	Retention *snapshot.Retention `json:"-"`
}

// ShardStatus is the state of one shard.
type ShardStatus struct {
	Shard       int             `json:"shard"`
	Membership  *Membership     `json:"membership,omitempty"` // nil unless the cluster is sharded
	Leader      *LeaderStatus   `json:"leader"`               // nil without a primary
	Placement   *Placement      `json:"placement,omitempty"`  // nil unless the primary has measured its distance to etcd
	Nodes       []NodeStatus    `json:"nodes"`
	Tail        uint64          `json:"tail"` // last committed entry
	Sealed      uint64          `json:"sealed"`
	SealedAt    time.Time       `json:"sealed_at,omitzero"`
	HeadEntries int64           `json:"head_entries"`
	HeadBytes   int64           `json:"head_bytes"`
	Snapshot    *SnapshotStatus `json:"newest_snapshot"` // nil without a snapshot
	// Reach is the earliest point that can be restored; nil if there is none or it is unknown.
	Reach   *snapshot.Reach `json:"restorable_from"`
	Missing *Loss           `json:"missing,omitempty"`
	// DataKey is the newest data key; nil if the log is not encrypted.
	DataKey *DataKeyStatus `json:"data_key,omitempty"`
	// Usage, or else UsageError, is set by Measure if the shard is part of a sharded cluster and has a primary.
	Usage      *Usage `json:"usage,omitempty"`
	UsageError string `json:"usage_error,omitempty"`
}

// DataKeyStatus describes a data key.
type DataKeyStatus struct {
	Generation uint32    `json:"generation"`
	MasterKey  string    `json:"master_key"`
	Created    time.Time `json:"created"`
}

// SpaceStatus describes an etcd whose database is full or nearly full.
type SpaceStatus struct {
	InUse int64  `json:"used_bytes"`
	Quota int64  `json:"quota_bytes"`
	Full  bool   `json:"full"` // it rejects writes
	Do    string `json:"do"`   // the remedy
}

// Primary identifies a shard's primary during one epoch.
type Primary struct {
	ID      string `json:"id"`
	Address string `json:"address"`
	// TLSAddress equals Address if the node serves only TLS.
	TLSAddress string `json:"tls_address,omitempty"`
	Epoch      int64  `json:"epoch"`
}

func primaryOf(l *etcdfence.Leader) Primary {
	return Primary{ID: l.NodeID, Address: l.Address, TLSAddress: l.TLSAddress, Epoch: l.Epoch}
}

// LeaderStatus is the current primary and its lease.
type LeaderStatus struct {
	Primary
	LeaseTTLSeconds  int64 `json:"lease_ttl_seconds"`
	LeaseLeftSeconds int64 `json:"lease_left_seconds"`
}

// NodeStatus is what a node last reported. A stalled node may still claim to be the primary.
type NodeStatus struct {
	ID         string    `json:"id"`
	Address    string    `json:"address"`
	TLSAddress string    `json:"tls_address,omitempty"` // as in Primary
	AZ         string    `json:"az"`
	Role       string    `json:"role"`
	Applied    uint64    `json:"applied"`
	Version    string    `json:"version"`
	Started    time.Time `json:"started"`
	// Snapshotting and SnapshotError refer to automatic snapshots.
	Snapshotting  time.Time `json:"snapshotting,omitzero"`
	SnapshotError string    `json:"snapshot_error,omitempty"`

	Encryption etcdfence.NodeEncryption `json:"encryption,omitzero"`
	// EtcdLeaderRTTMicros is its round-trip time to etcd's leader; 0 if unknown.
	EtcdLeaderRTTMicros int64 `json:"etcd_leader_rtt_us,omitempty"`
}

// SnapshotStatus describes one shard's part of a snapshot.
type SnapshotStatus struct {
	Name      string    `json:"name"`
	Seq       uint64    `json:"seq"`
	CreatedAt time.Time `json:"created_at"`
	AsOf      time.Time `json:"as_of"` // the time of its data
}

// Status reads the state of the selected shards. If only object storage fails, it returns
// what etcd knows along with the error: an outage is when operators need the status most.
func (c Cluster) Status(ctx context.Context, shards Selection) (*Status, error) {
	nodes, err := c.Nodes(ctx)
	if err != nil {
		return nil, err
	}
	sharding, err := c.sharding(ctx)
	if err != nil {
		return nil, err
	}
	status := sharding.status(c.Name, nodes)
	if sp, err := c.Shard(shards.Shard).Fence().Space(ctx); err == nil && sp.Short() {
		status.EtcdSpace = &SpaceStatus{InUse: sp.InUse, Quota: sp.Quota, Full: sp.Full, Do: sp.Remedy()}
	}
	if r, known := RetentionOf(nodes); known {
		status.Retention = &r
	}
	snapshots, storeErr := c.Snapshots().List(ctx)
	for _, number := range sharding.selected(shards, nodes) {
		shard := c.Shard(number)
		st, err := shard.status(ctx, nodes, snapshots)
		member := sharding.membership(number)
		if errors.Is(err, ErrNotFound) && member != nil && member.State != "" { // no node of it has run yet
			status.Shards = append(status.Shards, ShardStatus{Shard: number, Membership: member, Nodes: []NodeStatus{}})
			continue
		}
		if err != nil {
			return nil, err
		}
		if st.Membership = member; storeErr == nil {
			st.Missing, storeErr = shard.FindLoss(ctx, st.Sealed, nodes)
		}
		if storeErr == nil && st.Missing == nil && member == nil { // a sharded cluster cannot be restored
			st.Reach, storeErr = c.Snapshots().Reach(ctx, number, shard.Fence())
		}
		status.Shards = append(status.Shards, *st)
	}
	if storeErr != nil {
		status.SnapshotsError = storeErr.Error()
	}
	return status, storeErr
}

// status reads the part of a ShardStatus that comes from etcd.
func (s Shard) status(ctx context.Context, nodes []etcdfence.NodeInfo, snapshots []snapshot.Summary) (*ShardStatus, error) {
	st, err := s.State(ctx)
	if err != nil {
		return nil, err
	}
	r := &ShardStatus{
		Shard: s.number, Nodes: nodesOf(s.number, nodes), Tail: st.Tail,
		Sealed: st.Sealed.Seq, SealedAt: st.Sealed.Time, HeadEntries: st.HeadEntries,
	}
	if r.HeadBytes, err = s.Fence().HeadBytes(ctx); err != nil {
		return nil, err
	}
	if st.Leader != nil {
		lease, err := s.cluster.Etcd.TimeToLive(ctx, clientv3.LeaseID(st.Leader.LeaseID))
		if err != nil {
			return nil, fmt.Errorf("read the leader's lease: %w", err)
		}
		r.Leader = &LeaderStatus{primaryOf(st.Leader), lease.GrantedTTL, max(lease.TTL, 0)}
		r.Placement = PlacementOf(st.Leader.NodeID, nodes)
	}
	r.Snapshot = NewestSnapshot(snapshots, s.number)
	r.DataKey, err = s.dataKey(ctx)
	return r, err
}

func nodesOf(shard int, nodes []etcdfence.NodeInfo) []NodeStatus {
	all := []NodeStatus{}
	for _, n := range nodes {
		if n.Shard == shard {
			all = append(all, NodeStatus{n.ID, n.Address, n.TLSAddress, n.AZ, n.Role, n.Applied, n.Version, n.Started, n.Snapshotting, n.SnapshotError, n.Encryption, n.Placement.RTT.Microseconds()})
		}
	}
	return all
}

func (s Shard) dataKey(ctx context.Context) (*DataKeyStatus, error) {
	b, err := s.Fence().DataKey(ctx)
	if b == nil {
		return nil, err
	}
	r, err := keyring.ParseRecord(b)
	return &DataKeyStatus{r.Generation, r.Wrapped.Key, r.Created}, err
}

// NewestSnapshot returns the usable snapshot that reaches furthest into the shard's log, or nil.
func NewestSnapshot(snapshots []snapshot.Summary, shard int) *SnapshotStatus {
	var newest *SnapshotStatus
	for _, sum := range snapshots {
		if sum.Err != nil {
			continue
		}
		part, err := sum.Manifest.Find(shard)
		if err == nil && (newest == nil || part.Position.Seq > newest.Seq) {
			newest = &SnapshotStatus{sum.Name, part.Position.Seq, sum.Manifest.CreatedAt, sum.Manifest.AsOf()}
		}
	}
	return newest
}

// RetentionOf returns the most generous log retention among the nodes, and whether any reports one.
func RetentionOf(nodes []etcdfence.NodeInfo) (r snapshot.Retention, known bool) {
	for _, n := range nodes {
		d, err := autosnap.ParseRetention(n.LogRetention)
		if err != nil { // an older version
			continue
		}
		if !known || n.LogRetentionSize == 0 || r.MaxBytes != 0 && n.LogRetentionSize > r.MaxBytes {
			r.MaxBytes = n.LogRetentionSize
		}
		r.For, known = max(r.For, d), true
	}
	return r, known
}
