package live

import (
	"context"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/telemetry/insight"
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
}

// Node is one node of a Shard.
type Node struct {
	ID            string          `json:"id"`
	Zone          string          `json:"zone"`
	Address       string          `json:"address"`
	Role          string          `json:"role"` // primary, replica, loading, deposed or absent
	Version       string          `json:"version"`
	Started       time.Time       `json:"started,omitzero"`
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
	nodes, err := etcdfence.OpenCluster(c.viewer.etcd, c.name, etcdfence.Options{Logger: c.viewer.log}).Nodes(ctx)
	if err != nil {
		return l, err
	}
	numbers := []int{0}
	for _, n := range nodes {
		numbers = append(numbers, max(0, n.Shard))
	}
	slices.Sort(numbers)
	for _, number := range slices.Compact(numbers) {
		st, err := c.shard(number).State(ctx)
		if err != nil {
			return l, err
		}
		s := Shard{Shard: number, Tail: st.Tail, Sealed: st.Sealed.Seq, SealedAt: st.Sealed.Time, Nodes: []Node{}}
		if st.Leader != nil {
			s.Primary, s.Epoch = st.Leader.NodeID, st.Leader.Epoch
		}
		for _, n := range nodes {
			if n.Shard == number {
				l.nodes, s.Nodes = append(l.nodes, n), append(s.Nodes, nodeOf(n, s.Primary))
			}
		}
		l.shards = append(l.shards, s)
	}
	return l, nil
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
	answers := c.observer.Ask(ctx, l.nodes, func(etcdfence.NodeInfo) insight.Question { return insight.Question{} })
	return changeNodes(l.shards, func(n *Node) {
		if a := answers[0]; a.Err != nil {
			n.Error = a.Err.Error()
		} else {
			n.Report = &a.Report
		}
		answers = answers[1:]
	}), nil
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
