package etcdfence

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/internal/etcd/etcdkeys"
	"github.com/redoubtdb/redoubt/wal"
	levels "github.com/redoubtdb/redoubt/wal/level"
)

// NodeUpgrade is what a node knows of its cluster's upgrade.
type NodeUpgrade struct {
	// Finalized is the level that the shard has or may rise to, if that needed finalization.
	Finalized int `json:"finalized,omitempty"`
	// Agreed is a level that this region of a pair has finalized, and the other has not.
	Agreed int `json:"agreed,omitempty"`
	// Waiting is set by a primary whose shard is below the newest level, and says why.
	Waiting string `json:"waiting,omitempty"`
}

// FinalizedLevel returns the highest level that one of a cluster's nodes reports as finalized.
func FinalizedLevel(nodes []NodeInfo) (level int) {
	for _, n := range nodes {
		level = max(level, n.Upgrade.Finalized)
	}
	return level
}

// RunsBelowOldest reports whether a cluster's nodes serve at a level that this version does not write. A node of this
// version cannot join them.
func RunsBelowOldest(nodes []NodeInfo) bool {
	serves := func(n NodeInfo) bool { return n.Role != "loading" }
	return slices.ContainsFunc(nodes, serves) && FinalizedLevel(nodes) < levels.Oldest
}

func (c *Cluster) holdKey() string { return etcdkeys.Cluster(c.name) + etcdkeys.Upgrade }

// UpdateHold changes the cluster's hold atomically, and returns the result. It may call change several times.
func (c *Cluster) UpdateHold(ctx context.Context, change func(levels.Hold) levels.Hold) (levels.Hold, error) {
	for {
		was, rev, err := c.readHold(ctx)
		if err != nil {
			return was, err
		}
		next := change(was)
		if next == was {
			return was, nil
		}
		unchanged := []clientv3.Cmp{clientv3.Compare(clientv3.ModRevision(c.holdKey()), "<", rev+1)}
		if _, err := c.guarded(ctx, "write the upgrade's state", unchanged, clientv3.OpPut(c.holdKey(), mustJSON(next))); !errors.Is(err, ErrGuard) {
			return next, err
		}
	}
}

// ShardsInMain returns the numbers of the shards that have keys in the main etcd, with or without a topology.
func (c *Cluster) ShardsInMain(ctx context.Context) (shards []int, _ error) {
	folder := c.folders.shards
	for from := folder; ; {
		resp, err := c.read(ctx, clientv3.OpGet(from, clientv3.WithRange(clientv3.GetPrefixRangeEnd(folder)), clientv3.WithLimit(1), clientv3.WithKeysOnly()))
		if err != nil {
			return nil, fmt.Errorf("list the shards: %w", err)
		}
		kv := kvOf(resp, 0)
		if kv == nil {
			return shards, nil
		}
		name, _, _ := strings.Cut(string(kv.Key[len(folder):]), "/")
		if n, err := strconv.Atoi(name); err == nil {
			shards = append(shards, n)
		}
		from = clientv3.GetPrefixRangeEnd(folder + name + "/")
	}
}

func (c *Cluster) readHold(ctx context.Context) (h levels.Hold, revision int64, err error) {
	resp, err := c.read(ctx, clientv3.OpGet(c.holdKey()))
	if err != nil {
		return h, 0, fmt.Errorf("read the upgrade's state: %w", err)
	}
	h, err = parseHold(kvOf(resp, 0))
	return h, resp.Header.Revision, err
}

func parseHold(kv *mvccpb.KeyValue) (h levels.Hold, err error) {
	if kv != nil {
		if err := json.Unmarshal(kv.Value, &h); err != nil {
			return levels.Hold{}, fmt.Errorf("%w: etcd key %s: %v", wal.ErrCorrupt, kv.Key, err)
		}
	}
	return h, nil
}

// WatchHold calls fn with the cluster's hold, now and after changes, until ctx ends. It survives etcd outages.
func (c *Cluster) WatchHold(ctx context.Context, fn func(levels.Hold)) error {
	return c.keepCurrent(ctx, holdView{c, fn}, c.holdKey())
}

// holdView is the view behind WatchHold. A damaged value must not stop the nodes, so it counts as the zero Hold.
// UpdateHold reports it.
type holdView struct {
	c  *Cluster
	fn func(levels.Hold)
}

func (v holdView) Sync(ctx context.Context) (int64, error) {
	h, rev, err := v.c.readHold(ctx)
	if err != nil && !errors.Is(err, wal.ErrCorrupt) {
		return 0, err
	}
	v.fn(h)
	return rev, nil
}

func (v holdView) Apply(_ context.Context, events []*clientv3.Event, _ bool) error {
	for _, ev := range events {
		h, _ := parseHold(ev.Kv)
		v.fn(h)
	}
	return nil
}
