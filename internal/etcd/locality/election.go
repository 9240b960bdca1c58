package locality

import (
	"slices"
	"time"
)

// UnfitFor is how long a node stays the last choice after an automatic failover away from it.
const UnfitFor = time.Hour

// Node is what a node of the shard has published.
type Node struct {
	ID, AZ   string
	Version  string
	Started  time.Time // of its process
	Replica  bool      // it follows the log, and is neither loading nor the primary
	Unfit    bool      // it lacks object storage, or was unable to serve as the primary within UnfitFor
	Applied  uint64
	Distance Distance
}

// nearest returns the eligible peer that is nearest to etcd's leader, if it is clearly nearer than self. A peer in
// the same zone never is, whatever was measured.
func nearest(self Node, peers []Node, eligible func(Node) bool) (best Node, found bool) {
	for _, p := range peers {
		sameZone := p.AZ != "" && p.AZ == self.AZ
		if !sameZone && p.Distance.Nearer(self.Distance) && eligible(p) && (!found || p.Distance.RTT < best.Distance.RTT) {
			best, found = p, true
		}
	}
	return best, found
}

// HeadStart is how long a replica that yields delays its campaign. A failover is that much slower only if the
// nearer replica does not campaign.
const HeadStart = 30 * time.Millisecond

// Election is what a replica knows when it could campaign.
type Election struct {
	Self        Node
	Peers       []Node
	Predecessor string // ID of the last primary, which is dead or has stepped down
	Named       bool   // a planned failover names Self as the successor
	Sharded     bool   // the cluster has other shards, whose primaries must not all gather in one zone
}

// Yields reports whether the replica should give another one a HeadStart.
func Yields(e Election) bool {
	eligible := func(p Node) bool { return p.Replica && !p.Unfit && p.ID != e.Predecessor }
	if e.Self.Unfit {
		return !e.Named && slices.ContainsFunc(e.Peers, eligible)
	}
	_, found := nearest(e.Self, e.Peers, eligible)
	return found && !e.Named && !e.Sharded
}
