package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/region/pairing"
	"github.com/redoubtdb/redoubt/region/pairing/pairstore"
	"github.com/redoubtdb/redoubt/wal/level"
)

// ErrNotUpgraded means that the nodes of a cluster are not known to read the same format level.
var ErrNotUpgraded = errors.New("the upgrade is not complete")

// Finalization is the result of FinalizeUpgrade.
type Finalization struct {
	Level   int    `json:"level"`             // that the shards may rise to
	Changed bool   `json:"changed"`           // false if no level was waiting
	Waiting string `json:"waiting,omitempty"` // what a higher level now waits for
}

// FinalizeUpgrade lets a cluster rise to the format level that all its nodes read, now or after a delay. In a pair,
// the level rises once both regions have finalized.
func FinalizeUpgrade(ctx context.Context, etcd clientv3.KV, name string, c *etcdfence.Cluster, after time.Duration) (f Finalization, err error) {
	nodes, err := c.AllNodes(ctx)
	if err != nil {
		return f, err
	}
	reads, err := commonLevel(nodes)
	if err != nil {
		return f, err
	}
	pair, _, err := pairstore.Published(ctx, etcd, name)
	if err != nil {
		return f, err
	}
	now := time.Now().UTC()
	hold, err := c.UpdateHold(ctx, func(h level.Hold) level.Hold {
		if reads <= h.Ceiling() || after > 0 && reads <= h.Promised() {
			return h
		}
		if f.Changed = true; after == 0 {
			return h.Agree(reads, pair.Role() != pairing.RoleNone)
		}
		h.Pending, h.Confirmed, h.Due = reads, now, now.Add(after)
		return h
	})
	if f.Level = hold.Ceiling(); reads > f.Level {
		f.Waiting = hold.Waiting()
	}
	return f, err
}

func commonLevel(nodes []etcdfence.NodeInfo) (int, error) {
	if len(nodes) == 0 {
		return 0, fmt.Errorf("%w: no node is running", ErrNotUpgraded)
	}
	byLevel := func(a, b etcdfence.NodeInfo) int { return a.Reads - b.Reads }
	oldest, newest := slices.MinFunc(nodes, byLevel), slices.MaxFunc(nodes, byLevel)
	if oldest.Reads != newest.Reads {
		return 0, fmt.Errorf("%w: node %s reads up to level %d, and node %s up to level %d", ErrNotUpgraded, oldest.ID, level.Said(oldest.Reads), newest.ID, newest.Reads)
	}
	return level.Said(oldest.Reads), nil
}
