package admin

import (
	"cmp"
	"context"
	"fmt"

	"github.com/redoubtdb/redoubt/etcdfence"
)

// Loss is a part of the sealed log that a starting node would need and not find in object storage.
type Loss struct {
	After   string   `json:"behind"` // what a node would load first
	Entries string   `json:"entries"`
	Damaged []string `json:"damaged,omitempty"`
	Save    string   `json:"save,omitempty"` // see SaveCommand; empty if no node has the data
}

// String describes the loss and its remedy.
func (l *Loss) String() string {
	text := fmt.Sprintf("entries %s, after %s: no node could restart; ", l.Entries, l.After)
	if l.Save == "" {
		return text + "restore the objects from a copy of the bucket"
	}
	return text + "save the data with `" + l.Save + "`"
}

// FindLoss checks that object storage has the log up to entry sealed. It returns nil if so.
func (s Shard) FindLoss(ctx context.Context, sealed uint64, nodes []etcdfence.NodeInfo) (*Loss, error) {
	found, err := s.Snapshots.Checker(s.Number).Look(ctx, sealed)
	if found == nil || err != nil {
		return nil, err
	}
	l := &Loss{After: found.From, Entries: found.Ranges(), Damaged: found.Damaged}
	if from := BestHolder(nodes, s.Number); from != nil {
		l.Save = SaveCommand(from)
	}
	return l, nil
}

// BestHolder returns the node to save a shard's data from: the replica that has applied the
// most, or else the primary. A replica with disputed data comes last. It returns nil if no node has the data.
func BestHolder(nodes []etcdfence.NodeInfo, shard int) *etcdfence.NodeInfo {
	var replica, primary, disputed *etcdfence.NodeInfo
	for i, n := range nodes {
		switch {
		case n.Shard != shard:
		case n.Role == etcdfence.RolePrimary:
			primary = &nodes[i]
		case n.Role == etcdfence.RoleReplica && n.Repair.Disputed:
			disputed = &nodes[i]
		case n.Role == etcdfence.RoleReplica && (replica == nil || n.Applied > replica.Applied):
			replica = &nodes[i]
		}
	}
	return cmp.Or(replica, primary, disputed)
}

// SaveCommand returns the command line that saves a node's in-memory data as a snapshot.
func SaveCommand(n *etcdfence.NodeInfo) string {
	return "redoubt snapshot create --from-node " + n.Address
}
