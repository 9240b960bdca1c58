package node

import (
	"context"
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/buildinfo"
	"github.com/redoubtdb/redoubt/node/ops/admin"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/wal"
)

// ReadSnapshot describes the data that was read by SNAPSHOT.
type ReadSnapshot = admin.ReadSnapshot

// host is a node as its commands see it. It implements admin.Node without adding to Node's exported methods.
type host struct{ *Node }

func (n *Node) newAdmin() *admin.Admin {
	return admin.New(host{n}, n.engine, n.server, n.defrag, admin.Config{
		Cluster: n.cfg.Cluster, NodeID: n.cfg.NodeID, Zone: n.cfg.AZ, Shard: n.cfg.Shard,
		Version: buildinfo.Version(), Debug: n.settings.debug, Logger: n.log,
	})
}

// Admin implements admin.Node.
func (h host) Admin() *admin.Admin { return h.admin }

// Status implements admin.Node.
func (h host) Status() admin.Status {
	c := h.settings
	s := admin.Status{
		Bind: c.bind, Port: c.port, TLSPort: c.tlsPort, MaxClients: c.MaxClients.Load(), SystemMemory: c.Memory,
		Load: h.load.status(time.Now()), Snapshots: h.snapshotter.Status(),
	}
	if p := h.leading.Load(); p != nil {
		s.HeadBytes, s.QueuedBytes = p.term.HeadBytes(), p.progress.QueuedBytes()
	}
	if o := h.owner.Load(); o != nil {
		s.Owner = o.ID
	}
	return s
}

// Replication implements admin.Node.
func (h host) Replication() admin.Replication {
	r := admin.Replication{Replicas: h.replicas(), Leader: h.leader.Leader(), LeaderlessSince: h.leaderless.Load()}
	r.Disputed = h.repair.Describe().Disputed
	r.LagEntries, r.LagMillis = h.lag()
	if p := h.leading.Load(); p != nil {
		r.Primary, r.Committed = true, p.progress.Committed()
	}
	return r
}

// readyReplica is the replica that has applied the most; nil when there is none.
func (n *Node) readyReplica() *etcdfence.NodeInfo { return host{n}.Replication().ReadyReplica() }

// Setting implements admin.Node.
func (h host) Setting(name string) string {
	p, _ := findParameter(name)
	return p.get(h.engine, h.settings)
}

// Committed implements admih.Node.
func (h host) Committed() (wal.Position, bool) {
	p := h.leading.Load()
	if p == nil || p.standby {
		return h.engine.Applied(), true
	}
	at := p.appender.Tail()
	return at, !h.engine.Uncommitted(at)
}

// RequestSnapshot implements admin.Node.
func (h host) RequestSnapshot() (due bool, _ error) {
	if p := h.leading.Load(); p != nil {
		return h.snapshotter.Request(p.progress.Executed())
	}
	return h.snapshotter.Request(h.engine.AppliedSeq())
}

// debugLoadTimeout bounds DEBUG LOADAOF, during which nothing else runs.
const debugLoadTimeout = time.Minute

// Rebuild implements admin.Node.
func (h host) Rebuild() (*keyspace.Keyspace, error) {
	n := h.Node
	interruptible, done := n.engine.Interruptible()
	defer done()
	ctx, cancel := context.WithTimeoutCause(interruptible, debugLoadTimeout, fmt.Errorf("not within %v", debugLoadTimeout))
	defer cancel()
	upTo, limits := n.engine.AppliedSeq(), n.engine.Keyspace().Config()
	if p := n.leading.Load(); p != nil {
		if err := p.progress.Drain(ctx); err != nil {
			return nil, err
		}
		upTo = p.progress.Committed()
	}
	repo := snapshot.Open(n.store, n.cfg.Cluster, snapshot.Options{Version: buildinfo.Version(), Logger: n.log, Keyspace: *limits, Keys: n.encryption.keys})
	l, err := repo.LoadTo(ctx, snapshot.Source{Shard: n.cfg.Shard, Head: n.shard}, upTo)
	if err != nil {
		return nil, err
	}
	return l.Keyspace, nil
}
