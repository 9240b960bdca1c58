package switchover

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/crypto/masterkey"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/region/mirror"
	"github.com/redoubtdb/redoubt/region/pairing"
	"github.com/redoubtdb/redoubt/region/pairing/fitness"
	"github.com/redoubtdb/redoubt/region/pairing/pairstore"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
	"github.com/redoubtdb/redoubt/snapshot/keyring"
)

// keysLookedBack bounds the data keys in which former master keys are looked for.
const keysLookedBack = 32

// readReport describes the region from its etcd.
func readReport(ctx context.Context, cfg Config, own *pairing.Record) (*fitness.Report, error) {
	c := cfg.Cluster
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	topology, err := c.Fence.Topology(ctx)
	if err != nil {
		return nil, err
	}
	nodes, err := c.Fence.AllNodes(ctx)
	if err != nil {
		return nil, err
	}
	members := topology.Members()
	r := &fitness.Report{Cluster: c.Name, Region: own.Region, Record: own.Number, Time: time.Now().UTC(), Shards: make([]fitness.Shard, len(members)), Rolling: true}
	r.Protected, r.Endpoint = readManaged(ctx, cfg, own)
	if topology != nil {
		slots, err := c.Fence.Slots(ctx)
		if err != nil {
			return nil, err
		}
		r.UnownedSlots = unownedSlots(slots, members)
	}
	return r, inParallel(len(members), func(i int) (err error) {
		r.Shards[i], err = readShardReport(ctx, c, members[i], nodes)
		return err
	})
}

// readManaged reads what only a control plane knows, or else takes it from the daemon's last report. It returns no
// error, because no promotion depends on the result.
func readManaged(ctx context.Context, cfg Config, own *pairing.Record) (protected *bool, endpoint *fitness.Endpoint) {
	if cfg.Protected != nil {
		if now, err := cfg.Protected(ctx); err == nil {
			protected = &now
		}
	}
	if cfg.Endpoint != nil {
		if now, err := cfg.Endpoint(ctx); err == nil {
			endpoint = now
		}
	}
	if protected == nil || endpoint == nil {
		if last, _ := pairstore.PublishedReport(ctx, cfg.Cluster.Etcd, cfg.Cluster.Name, own, own.Region); last != nil {
			return cmp.Or(protected, last.Protected), cmp.Or(endpoint, last.Endpoint)
		}
	}
	return protected, endpoint
}

func unownedSlots(slots etcdfence.Slots, members []int) int {
	unowned := slot.All()
	for _, n := range members {
		if slots[n] == nil || len(slots[n].Moves()) > 0 {
			return 0
		}
		unowned = unowned.Minus(slots[n].Owned())
	}
	return unowned.Len()
}

func readShardReport(ctx context.Context, c *clusterlog.Cluster, number int, nodes []etcdfence.NodeInfo) (fitness.Shard, error) {
	fence := c.Shard(number).Fence
	st, err := fence.State(ctx)
	if err != nil || !st.Initialized {
		return fitness.Shard{Number: number}, err
	}
	s := fitness.Shard{Number: number, Sealed: st.Sealed.Seq, Writing: st.Sealed.Mode.Phase == etcdfence.Writing}
	for _, n := range nodes {
		if n.Shard == number {
			s.Nodes = append(s.Nodes, describeNode(n, st.Leader))
		}
	}
	key, err := fence.DataKey(ctx)
	if s.Key = describeKey(key); err == nil {
		s.Level, err = fence.Level(ctx)
	}
	if err == nil && !s.Writing && !s.Holds(1) {
		s.KeyError, err = pairstore.KeyError(ctx, c.Etcd, c.Name, number)
	}
	return s, err
}

func describeNode(n etcdfence.NodeInfo, leader *etcdfence.Leader) fitness.Node {
	cluster, e := n.Cluster.Address != "", n.Encryption
	dialect := "redis"
	if n.Dialect.Valkey {
		dialect = "valkey"
	}
	return fitness.Node{
		ID: n.ID, Version: n.Version, Reads: n.Reads, Applied: n.Applied, Leader: leader != nil && leader.NodeID == n.ID,
		Cluster: cluster, Standalone: !cluster || n.Cluster.StandalonePort != "", Dialect: dialect,
		Policy: n.Memory.Policy, MaxMemory: n.Memory.Max, UsedMemory: n.Memory.Used,
		MasterKey: e.MasterKey, MasterKeys: strings.Fields(e.MasterKeys), Holds: e.Holds, KeyError: e.Waits,
	}
}

// describeKey returns the zero value for a record that is missing or damaged. Scrubs report damage.
func describeKey(record []byte) fitness.DataKey {
	r, err := keyring.ParseRecord(record)
	if err != nil {
		return fitness.DataKey{}
	}
	return fitness.DataKey{Generation: r.Generation, MasterKey: r.Wrapped.Key}
}

// examineBucket completes a standby's report from its bucket.
func examineBucket(ctx context.Context, c *clusterlog.Cluster, r *fitness.Report) error {
	mirrors, err := mirror.Statuses(ctx, c.Etcd, c.Name)
	if err != nil {
		return err
	}
	return inParallel(len(r.Shards), func(i int) error {
		ctx, cancel := context.WithTimeout(ctx, readTimeout)
		defer cancel()
		s := &r.Shards[i]
		b := &fitness.Bucket{Damage: scrubbedDamage(mirrors, s.Number)}
		switch end, err := mirror.End(ctx, c.Store, s.Number); {
		case s3segments.Classify(err).OfObject():
			b.Damage = err.Error()
		case err != nil:
			return err
		case end.Seq < s.Sealed:
			b.Missing = end.Seq + 1
		}
		s.Bucket = b
		return examineKeys(ctx, c, s)
	})
}

// scrubbedDamage returns what the source's mirror has found in this bucket, if a restart depends on it.
func scrubbedDamage(mirrors []mirror.Status, shard int) string {
	for _, m := range mirrors {
		if !m.Incoming || m.Scrub == nil {
			continue
		}
		for _, f := range m.Scrub.Damage {
			if f.Critical && f.Shard == shard {
				return f.String()
			}
		}
	}
	return ""
}

// examineKeys reads a shard's data keys, the newest first. The bucket may have a newer one than etcd.
func examineKeys(ctx context.Context, c *clusterlog.Cluster, s *fitness.Shard) error {
	objects, err := c.Keys.Shard(s.Number).Objects(ctx)
	if err != nil || len(objects) == 0 {
		return err
	}
	for _, o := range slices.Backward(objects[max(0, len(objects)-keysLookedBack):]) {
		record, err := c.Store.Get(ctx, o.Key)
		if err != nil {
			return err
		}
		if key := describeKey(record); key.Generation >= s.Key.Generation {
			s.Key = key
		} else if key.MasterKey != "" && !slices.Contains(s.Bucket.FormerKeys, key.MasterKey) {
			s.Bucket.FormerKeys = append(s.Bucket.FormerKeys, key.MasterKey)
		}
		if !slices.ContainsFunc(s.Nodes, func(n fitness.Node) bool { return !masterkey.Same(n.MasterKey, s.Key.MasterKey) }) {
			break
		}
	}
	if len(s.Nodes) == 0 {
		s.KeyError = cmp.Or(s.KeyError, missingKey(ctx, c.Keys, s.Number))
	}
	return nil
}

// missingKey says why this process's master keys, if it has any, are not those of a shard. A refusal by KMS proves
// nothing about the nodes, which may have other rights.
func missingKey(ctx context.Context, keys *keyring.Keys, shard int) string {
	if keys.MasterKey() != "" {
		if err := keys.Shard(shard).Refresh(ctx); errors.Is(err, masterkey.ErrMissing) {
			return err.Error()
		}
	}
	return ""
}
