package admin

import (
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/etcd/locality"
)

// Placement says why a shard's primary is where it is.
type Placement struct {
	Reason           locality.Reason `json:"reason"`
	Nearer           string          `json:"nearer,omitempty"` // ID of a node that is nearer to etcd's leader
	FollowEtcdLeader bool            `json:"follow_etcd_leader"`
	Text             string          `json:"text"`
}

// PlacementOf returns what the primary has published, or nil if it has not measured its distance to etcd's leader.
func PlacementOf(primary string, nodes []etcdfence.NodeInfo) *Placement {
	published := map[string]etcdfence.NodePlacement{}
	for _, n := range nodes {
		published[n.ID] = n.Placement
	}
	p := published[primary]
	d := locality.Decision{Reason: locality.Reason(p.Reason), Nearer: p.Nearer}
	nearer := published[d.Nearer]
	// The primary's decision may be a second older than the distances.
	if d.Reason == locality.Unmeasured || p.EtcdLeader == 0 || d.Nearer != "" && nearer.EtcdLeader != p.EtcdLeader {
		return nil
	}
	return &Placement{Reason: d.Reason, Nearer: d.Nearer, FollowEtcdLeader: p.Follows, Text: d.Explain(p.RTT, nearer.RTT)}
}
