package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/config/autosnap"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdset"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
	"github.com/redoubtdb/redoubt/snapshot/keyring"
	"github.com/redoubtdb/redoubt/snapshot/scrub"
)

// Status is the state of a cluster in etcd and object storage.
type Status struct {
	Cluster string        `json:"cluster"`
	Shards  []ShardStatus `json:"shards"`
	// Unowned and Migrations concern all shards of a sharded cluster, whichever are selected. Slots that are being
	// handed over to a shard with a primary do not count as unowned.
	Unowned    slot.Set    `json:"unowned_slots,omitzero"`
	Migrations []Migration `json:"migrations,omitempty"`
	// RestorableFrom is the earliest moment to which a sharded cluster can be restored; zero if there is none or it is unknown.
	RestorableFrom time.Time `json:"restorable_from,omitzero"`
	// Etcds is set if the cluster uses several. While one is unavailable, the slots of its shards are unknown, and
	// Unreachable replaces Unowned: it has the slots that no other shard owns.
	Etcds       Etcds    `json:"etcd_clusters,omitempty"`
	Unreachable slot.Set `json:"unreachable_slots,omitzero"`
	// EtcdSpace is set if the main etcd is full or nearly full.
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
	// Gap is a present or earlier loss that no operator has acknowledged.
	Gap *etcdfence.Gap `json:"gap,omitempty"`
	// Scrub is nil if the shard's objects have never been scheduled for scrubbing.
	Scrub *scrub.Status `json:"scrub,omitempty"`
	// Unreplayable are exceptions to Reach, which repairs have left.
	Unreplayable []s3segments.Range `json:"unreplayable,omitempty"`
	// Upgrade says what a higher format level waits for.
	Upgrade string `json:"upgrade,omitempty"`
	// Memory is nil if the nodes do not verify it.
	Memory *MemoryStatus `json:"memory,omitempty"`
	// DataKey is the newest data key; nil if the log is not encrypted.
	DataKey *DataKeyStatus `json:"data_key,omitempty"`
	// Usage, or else UsageError, is set by Measure if the shard is part of a sharded cluster and has a primary.
	Usage      *Usage `json:"usage,omitempty"`
	UsageError string `json:"usage_error,omitempty"`
	// Etcd names its etcd, unless the cluster is standalone. If that is unavailable, only its state in Membership is known.
	Etcd      string `json:"etcd,omitempty"`
	EtcdError string `json:"etcd_error,omitempty"`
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

	SlowScript etcdfence.NodeScript    `json:"slow_script,omitzero"`
	WriteStop  etcdfence.NodeWriteStop `json:"write_stop,omitzero"`
	// Quarantine says why the node neither serves nor leads, and what ends that.
	Quarantine string `json:"quarantine,omitempty"`
	// Saved is the URL of the data that it had when it was last quarantined.
	Saved string `json:"saved_data,omitempty"`
	// Halted is set if only `redoubt repair` ends the quarantine.
	Halted bool `json:"halted,omitempty"`
	// Recurrences counts how often its data has recently differed again after a reload.
	Recurrences int `json:"recurring_differences,omitempty"`
	// ClockProblem describes its clock, if that is outvoted.
	ClockProblem string `json:"clock_problem,omitempty"`
}

// SnapshotStatus describes one shard's part of a snapshot.
type SnapshotStatus struct {
	Name      string    `json:"name"`
	Seq       uint64    `json:"seq"`
	CreatedAt time.Time `json:"created_at"`
	AsOf      time.Time `json:"as_of"` // the time of its data
}

// status is Status without the search for a lost etcd.
func (c Cluster) status(ctx context.Context, shards clusterlog.Selection) (*Status, error) {
	sharding, nodes, err := c.sharding(ctx)
	if err != nil {
		return nil, err
	}
	status := sharding.status(c.Name, nodes)
	c.addSpace(ctx, status)
	if r, known := RetentionOf(nodes); known {
		status.Retention = &r
	}
	scrubs, err := scrub.Read(ctx, c.Etcd, c.Name)
	if err != nil {
		return nil, err
	}
	snapshots, storeErr := listUnlessHung(ctx, c.Cluster, storePatience)
	for _, number := range sharding.layout.Select(shards, nodes) {
		shard, st := c.Shard(number), sharding.shard(number, nodes)
		if scrubbed, ok := scrubs.Shards[number]; ok {
			st.Scrub = &scrubbed
		}
		if st.EtcdError != "" {
			status.Shards = append(status.Shards, st)
			continue
		}
		err := shard.readStatus(ctx, &st, nodes, snapshots)
		if err == nil {
			st.Memory, err = shard.MemoryStatus(ctx, nodes)
		}
		member := st.Membership
		if errors.Is(err, ErrNotFound) && member != nil && member.State != "" { // no node of it has run yet
			status.Shards = append(status.Shards, st)
			continue
		}
		if err != nil {
			return nil, err
		}
		if storeErr == nil {
			st.Missing, storeErr = shard.FindLoss(ctx, st.Sealed, nodes)
		}
		if storeErr == nil && st.Missing == nil && member == nil { // see RestorableFrom
			st.Reach, storeErr = c.Reach(ctx, clusterlog.Standalone(number), 0)
		}
		status.Shards = append(status.Shards, st)
	}
	lost := slices.ContainsFunc(status.Shards, func(s ShardStatus) bool { return s.Missing != nil })
	if storeErr == nil && !lost && status.Sharded() && status.Etcds.Err() == nil {
		status.RestorableFrom, storeErr = c.RestorableFrom(ctx, sharding.layout, 0)
	}
	if storeErr != nil {
		status.SnapshotsError = storeErr.Error()
	}
	return status, errors.Join(status.Etcds.Err(), storeErr)
}

// addSpace notes the etcds that are short of space.
func (c Cluster) addSpace(ctx context.Context, s *Status) {
	s.EtcdSpace, s.Etcds = c.Shard(0).shortSpace(ctx), slices.Clone(s.Etcds)
	for i := range s.Etcds {
		if e := &s.Etcds[i]; e.Name == etcdset.Main {
			e.Space = s.EtcdSpace
		} else if e.Error == "" {
			e.Space = c.Shard(e.AnyShard()).shortSpace(ctx)
		}
	}
}

func (r *ShardStatus) setState(st etcdfence.State) {
	r.Tail, r.Sealed, r.SealedAt, r.HeadEntries = st.Tail, st.Sealed.Seq, st.Sealed.Time, st.HeadEntries
	if st.Leader != nil {
		r.Leader = &LeaderStatus{Primary: primaryOf(st.Leader)}
	}
}

// readStatus fills in the part of a ShardStatus that comes from the shard's etcd.
func (s Shard) readStatus(ctx context.Context, r *ShardStatus, nodes []etcdfence.NodeInfo, snapshots []snapshot.Summary) error {
	st, err := s.State(ctx)
	if err != nil {
		return err
	}
	r.setState(st)
	if r.Gap, err = s.Fence.Gap(ctx); err != nil {
		return err
	}
	if r.HeadBytes, err = s.Fence.HeadBytes(ctx); err != nil {
		return err
	}
	if st.Leader != nil {
		etcd, err := s.Fence.Client(ctx)
		if err != nil {
			return err
		}
		lease, err := etcd.TimeToLive(ctx, clientv3.LeaseID(st.Leader.LeaseID))
		if err != nil {
			return fmt.Errorf("read the leader's lease: %w", err)
		}
		r.Leader.LeaseTTLSeconds, r.Leader.LeaseLeftSeconds = lease.GrantedTTL, max(lease.TTL, 0)
		r.Placement = PlacementOf(st.Leader.NodeID, nodes)
		if i := slices.IndexFunc(nodes, func(n etcdfence.NodeInfo) bool { return n.ID == st.Leader.NodeID }); i >= 0 {
			r.Upgrade = nodes[i].Upgrade.Waiting
		}
	}
	r.Unreplayable = snapshot.Unreplayable(snapshots, s.Number)
	r.Snapshot = NewestSnapshot(snapshots, s.Number)
	r.DataKey, err = s.dataKey(ctx)
	return err
}

func nodesOf(cluster string, shard int, nodes []etcdfence.NodeInfo) []NodeStatus {
	all := []NodeStatus{}
	for _, n := range nodes {
		if n.Shard == shard {
			all = append(all, NodeStatus{n.ID, n.Address, n.TLSAddress, n.AZ, n.Role, n.Applied, n.Version, n.Started, n.Snapshotting, n.SnapshotError, n.Encryption, n.Placement.RTT.Microseconds(), n.SlowScript, n.WriteStop, quarantineText(cluster, n), n.Repair.Saved, n.Repair.Halted, n.Repair.Recurrences, n.ClockProblem()})
		}
	}
	return all
}

func (s Shard) dataKey(ctx context.Context) (*DataKeyStatus, error) {
	b, err := s.Fence.DataKey(ctx)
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
		if sum.Err != nil || sum.Damage != nil {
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
