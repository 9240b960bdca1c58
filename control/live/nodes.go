package live

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/telemetry/insight"
	"github.com/redoubtdb/redoubt/jobs/admin"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
)

// Shard is who serves a shard, and where its log stands.
type Shard struct {
	Shard    int       `json:"shard"`
	Primary  string    `json:"primary,omitempty"` // absent: nobody leads
	Epoch    int64     `json:"epoch,omitempty"`
	Tail     uint64    `json:"tail"`   // last committed entry
	Sealed   uint64    `json:"sealed"` // last entry that is in a segment
	SealedAt time.Time `json:"sealed_at,omitzero"`
	Nodes    []Node    `json:"nodes"`

	// The rest is for sharded clusters.
	Etcd       string            `json:"etcd,omitempty"`
	Error      string            `json:"error,omitempty"` // its etcd is unavailable, so its slots, nodes and log are unknown
	Membership *admin.Membership `json:"membership,omitempty"`
	Usage      *admin.Usage      `json:"usage,omitempty"`      // set by Figures, if its primary answers
	Migrations []admin.Migration `json:"migrations,omitempty"` // unfinished, from this shard
}

// Node is one node of a Shard.
type Node struct {
	ID            string          `json:"id"`
	Zone          string          `json:"zone"`
	Address       string          `json:"address"`
	Role          string          `json:"role"` // primary, replica, loading, deposed or absent
	Version       string          `json:"version"`
	Started       time.Time       `json:"started,omitzero"`
	MaxClients    int64           `json:"max_clients,omitempty"`
	Snapshotting  bool            `json:"snapshotting,omitempty"`
	SnapshotError string          `json:"snapshot_error,omitempty"`
	Report        *insight.Report `json:"report,omitempty"`
	Error         string          `json:"error,omitempty"` // why there is no report
}

// layout is what etcd says of a cluster.
type layout struct {
	shards []Shard
	nodes  []etcdfence.NodeInfo // in the order in which shards has them
}

func (c *viewed) readLayout(ctx context.Context) (l layout, err error) {
	status, nodes, err := admin.Open(clusterlog.Open(c.viewer.etcd, nil, nil, c.name, c.viewer.log)).Overview(ctx)
	if err != nil {
		return l, err
	}
	for _, st := range status.Shards {
		s := shardOf(st, status.Migrations)
		for _, n := range nodes {
			if n.Shard == s.Shard {
				l.nodes, s.Nodes = append(l.nodes, n), append(s.Nodes, nodeOf(n, s.Primary))
			}
		}
		l.shards = append(l.shards, s)
	}
	return l, nil
}

func shardOf(st admin.ShardStatus, migrations []admin.Migration) Shard {
	s := Shard{Shard: st.Shard, Tail: st.Tail, Sealed: st.Sealed, SealedAt: st.SealedAt, Nodes: []Node{}, Etcd: st.Etcd, Membership: st.Membership}
	if st.Leader != nil {
		s.Primary, s.Epoch = st.Leader.ID, st.Leader.Epoch
	}
	if st.EtcdError != "" {
		s.Error = fmt.Sprintf("etcd %s is unavailable: %s", st.Etcd, st.EtcdError)
	}
	for _, m := range migrations {
		if m.Source == s.Shard && m.Phase != etcdfence.MoveDone {
			s.Migrations = append(s.Migrations, m)
		}
	}
	return s
}

// nodeOf goes by the leader key for who leads: a node that has died still says that it does.
func nodeOf(n etcdfence.NodeInfo, primary string) Node {
	switch {
	case n.ID == primary:
		n.Role = "primary"
	case n.Role == "primary":
		n.Role = "deposed"
	}
	return Node{
		ID: n.ID, Zone: n.AZ, Address: n.Address, Role: n.Role, Version: n.Version, Started: n.Started,
		Snapshotting: !n.Snapshotting.IsZero(), SnapshotError: n.SnapshotError,
	}
}

// Layout returns a cluster's shards without reports. It asks only etcd.
func (v *Viewer) Layout(ctx context.Context, cluster string) ([]Shard, error) {
	l, err := v.cluster(cluster).layout.get(ctx)
	return l.shards, err
}

// Figures is Layout with the nodes' reports, and in those the samples after since.
func (v *Viewer) Figures(ctx context.Context, cluster string, since int64) ([]Shard, error) {
	shards, err := v.cluster(cluster).figures.get(ctx)
	return changeNodes(shards, func(n *Node) {
		if n.Report != nil {
			n.Report = new(*n.Report)
			n.Report.Samples = insight.After(n.Report.Samples, since)
		}
	}), err
}

func (c *viewed) readFigures(ctx context.Context) ([]Shard, error) {
	l, err := c.layout.get(ctx)
	if err != nil {
		return nil, err
	}
	sharded, asked := l.shards[0].Membership != nil, time.Now()
	answers := c.observer.Ask(ctx, l.nodes, func(n etcdfence.NodeInfo) insight.Question {
		return insight.Question{Vitals: true, Slots: sharded && n.Role == "primary", Indexes: n.Role == "primary"}
	})
	shards := changeNodes(l.shards, func(n *Node) {
		if a := answers[0]; a.Err != nil {
			n.Error = a.Err.Error()
		} else {
			if a.Vitals != nil {
				n.MaxClients, a.Vitals = a.Vitals.MaxClients, nil
			}
			n.Report = &a.Report
		}
		answers = answers[1:]
	})
	c.slots = c.slots.summarize(shards, asked)
	return shards, nil
}

// slotReports are what the primaries have reported of their slots at one time.
type slotReports struct {
	byNode map[string]*insight.SlotUsage
	at     time.Time
}

// summarize moves the slots out of the nodes' reports, and sets each shard's Usage, with the load since earlier.
func (earlier slotReports) summarize(shards []Shard, at time.Time) slotReports {
	now := slotReports{map[string]*insight.SlotUsage{}, at}
	for i, s := range shards {
		for _, n := range s.Nodes {
			if n.Report == nil {
				continue
			}
			if now.byNode[n.ID], n.Report.Slots = n.Report.Slots, nil; n.ID == s.Primary {
				shards[i].Usage, _ = admin.UsageOf(earlier.byNode[n.ID], now.byNode[n.ID], at.Sub(earlier.at)) // nil without a report
			}
		}
	}
	return now
}

// changeNodes returns a copy of shards in which fn has had each node in turn.
func changeNodes(shards []Shard, fn func(*Node)) []Shard {
	shards = slices.Clone(shards)
	for i := range shards {
		nodes := slices.Clone(shards[i].Nodes)
		for j := range nodes {
			fn(&nodes[j])
		}
		shards[i].Nodes = nodes
	}
	return shards
}
