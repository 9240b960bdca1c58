package node

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/buildinfo"
	"github.com/redoubtdb/redoubt/internal/sys/cadence"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/node/replica/acks"
	"github.com/redoubtdb/redoubt/wal/level"
)

// registerEvery is how often a node says how far it has come, if it has.
const registerEvery = time.Second

// watchPeers keeps the list of the shard's other nodes until ctx ends.
func (n *Node) watchPeers(ctx context.Context) error {
	if err := n.encryption.roster.load(ctx, n.shard, n.log); err != nil {
		return err
	}
	return n.shard.WatchPeers(ctx, func(all []etcdfence.NodeInfo) {
		peers := n.others(all)
		n.engine.Acks.SetReplicas(registeredPositions(peers))
		n.peers.Store(&peers)
		n.placement.sharded.Store(slices.ContainsFunc(all, func(i etcdfence.NodeInfo) bool { return i.Shard != n.cfg.Shard }))
		n.rollCall.saw(peers) // after that: outrun goes by peers
		n.timekeeper.Saw(peers)
		n.sentinel.Changed()
		n.readers.saw(time.Now(), peers)
		n.upgrade.saw(all)
		n.encryption.roster.observe(time.Now(), all)
		n.member.SetNodes(all)
		n.leader.Wake() // its key may be known now
		n.considerHandover()
	})
}

// registeredPositions leaves out the position of a node that is loading, which may yet discard its data.
func registeredPositions(peers []etcdfence.NodeInfo) []acks.Replica {
	replicas := make([]acks.Replica, len(peers))
	for i, p := range peers {
		replicas[i] = acks.Replica{Key: p.Key, Deposed: p.Role == RolePrimary.String()}
		if p.Role == RoleReplica.String() {
			replicas[i].Applied = p.Applied
		}
	}
	return replicas
}

// others are the shard's other nodes, by id.
func (n *Node) others(all []etcdfence.NodeInfo) []etcdfence.NodeInfo {
	var peers []etcdfence.NodeInfo
	for _, i := range all {
		if i.ID != n.cfg.NodeID && i.Shard == n.cfg.Shard {
			peers = append(peers, i)
		}
	}
	slices.SortFunc(peers, func(a, b etcdfence.NodeInfo) int { return strings.Compare(a.ID, b.ID) })
	return peers
}

// register keeps the node's entry under nodes/ until ctx ends. It fails when
// another process registers under the same id: two nodes must not share one.
func (n *Node) register(ctx context.Context) error {
	said := n.registration()
	reg, err := n.shard.Register(ctx, said)
	if err != nil {
		return err
	}
	defer reg.Close()
	n.rollCall.reached(time.Now())
	tick := cadence.NewTicker(registerEvery)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
		case <-n.changed:
		case <-reg.Renewed():
			n.rollCall.reached(time.Now())
			continue
		case <-reg.Done():
			return reg.Err()
		case <-ctx.Done():
			n.letClientsGo() // other nodes take them from one that is registered
			return ctx.Err()
		}
		if now := n.registration(); n.offLog.Load() || now.Dropped != said.Dropped || now.KeptWrites != said.KeptWrites || now.GivesWay != said.GivesWay || now.ObjectStorage != said.ObjectStorage || now.OutOfFiles != said.OutOfFiles || now.Role != said.Role || now.Repair != said.Repair || now.Upgrade != said.Upgrade || now.Indexing != said.Indexing || now.Applied != said.Applied || now.Snapshotting != said.Snapshotting || now.SnapshotError != said.SnapshotError || now.SlowReplayFrom != said.SlowReplayFrom || now.UnreadUsers != said.UnreadUsers || now.Encryption != said.Encryption || now.LogRetention != said.LogRetention || n.placementChanged(said.Placement, now.Placement) || now.Cluster != said.Cluster || now.SlowScript != said.SlowScript || now.Memory != said.Memory || now.Dialect != said.Dialect || now.WriteStop != said.WriteStop || now.Clock != said.Clock {
			reg.Update(now)
			said = now
		}
	}
}

// placementChanged reports whether a change is worth an update. In a sharded cluster, an update may go to all
// nodes and the round-trip time decides nothing, so it waits for another change.
func (n *Node) placementChanged(was, is etcdfence.NodePlacement) bool {
	if n.placement.sharded.Load() {
		was.RTT = is.RTT
	}
	return was != is
}

// registration adds to describe what needs the engine's lock.
func (n *Node) registration() etcdfence.NodeInfo {
	info := n.describe()
	info.Memory, info.Encryption.MasterKeys = describeMemory(n.engine), strings.Join(n.encryption.master.Available(), " ")
	info.WriteStop = describeWriteStop(n.engine.Published())
	info.Repair = n.repair.Describe()
	info.Upgrade = n.upgrade.describe(n.engine.Level())
	info.Upgrade.Waiting = levelHeldBy(n)
	if s := n.engine.Health.SlowScript.Load(); s != nil {
		info.SlowScript = etcdfence.NodeScript{Name: s.Name, Function: s.Function, Client: s.Client, Since: s.Since.UTC()}
	}
	if n.cfg.clusterMode() {
		info.Cluster.Access, info.Cluster.Parameters = n.joinTerms.describe(n.directory.Topology())
	}
	return info
}

func describeWriteStop(v *engine.View) etcdfence.NodeWriteStop {
	switch stop := v.WriteStop; {
	case stop == nil || v.Role != engine.Primary:
		return etcdfence.NodeWriteStop{}
	case stop.Committed():
		return etcdfence.NodeWriteStop{Target: stop.Target}
	default:
		return etcdfence.NodeWriteStop{Until: time.UnixMilli(stop.Until).UTC()}
	}
}

// committedSeq is the last committed entry that the node's data has.
func (n *Node) committedSeq() uint64 {
	if p := n.leading.Load(); p != nil {
		return p.progress.Committed()
	}
	return n.engine.AppliedSeq()
}

// describe is what the node says of itself.
func (n *Node) describe() etcdfence.NodeInfo {
	var dropped uint64
	if at := n.dropped.Load(); at != nil {
		dropped = at.Seq
	}
	role, keeps := n.Role(), n.engine.Kept.Load()
	return etcdfence.NodeInfo{
		Indexing:     n.firstBuild.pending(role, n.engine.Search.Building()),
		Dialect:      describeDialect(&n.engine.Dialect, n.clock.Now()),
		Clock:        n.timekeeper.Describe(),
		OutOfFiles:   n.server.OutOfFiles(),
		TokenLogins:  n.cfg.ManagedUsers,
		KeptWrites:   keeps,
		GivesWay:     keeps && n.kept.GivingWay(),
		Checksum:     keyspace.TallyVersion,
		Snapshotting: n.snapshotter.RunningSince(), SnapshotError: n.snapshotter.LastError(), SlowReplayFrom: n.snapshotter.SlowReplayFrom(),
		UnreadUsers: n.unreadUsers.Load(), Encryption: n.describeEncryption(), Placement: n.describePlacement(),
		LogRetention: n.settings.retention(), LogRetentionSize: n.cfg.Snapshots.Retention.MaxBytes, ObjectStorage: n.objectStorageState(), Cluster: n.describeCluster(),
		ID: n.cfg.NodeID, Address: n.announce.any, TLSAddress: n.announce.tls, Sentinel: n.sentinelAt, AZ: n.cfg.AZ, Shard: n.cfg.Shard,
		Role: role.String(), Applied: n.committedSeq(), Dropped: dropped, Version: buildinfo.Version(), Reads: level.Newest, Key: n.identity.Key(), Relayed: true, Observed: true, Started: n.engine.Started(), Updated: n.clock.Wall(time.Now()).UTC(),
	}
}

// replicas are the shard's other nodes as they last registered.
func (n *Node) replicas() []etcdfence.NodeInfo {
	all := n.peers.Load()
	if all == nil {
		return nil
	}
	return *all
}
