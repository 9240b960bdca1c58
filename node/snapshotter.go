package node

import (
	"context"
	"fmt"
	"io"
	"math"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/config/autosnap"
	"github.com/redoubtdb/redoubt/node/ops/snapshotter"
	"github.com/redoubtdb/redoubt/snapshot"
)

// SnapshotConfig says how a node has snapshots made by itself, and old ones and the log before
// them removed. Package autosnap decides when.
type SnapshotConfig struct {
	// Program is this program, and Args what of its command line reaches the node's etcd and object
	// storage; what is secret is in Env. Without a program no snapshot is made.
	Program string
	Args    []string
	Env     []string

	LogPercentage int64         // of log behind the newest snapshot, relative to its size, at which there is another; 0: none is made
	MinLog        int64         // bytes of log below which none is made for that
	Age           time.Duration // of the newest one, at which there is another if anything was written; 0: at none
	Segments      int           // sealed since the newest one, per 64 MiB of its size, at which there is another; 0 disables this
	ReplayTime    time.Duration // of the log since the newest one, per 256 MiB of its size, at which there is another; 0 disables this
	Keep          int           // how many stay of those that were made by themselves

	Retention snapshot.Retention // what stays beside them, so that earlier moments can be restored

	ScrubInterval time.Duration // between two scrubs of the shard's objects; 0: only on request
	ScrubRate     int64         // bytes per second; 0: the node neither scrubs nor repairs
}

// Defaults of SnapshotConfig. The first two are Redis's.
const (
	DefaultLogPercentage    = 100
	DefaultMinLog           = 64 << 20
	DefaultSnapshotAge      = 24 * time.Hour
	DefaultKeepSnapshots    = 2
	DefaultSnapshotSegments = autosnap.DefaultSegments
	DefaultReplayTime       = autosnap.DefaultReplayTime
)

// check is Config.Check for snapshots.
func (c *SnapshotConfig) check() error {
	if c.Program == "" { // CONFIG shows what would be
		c.LogPercentage, c.MinLog, c.Keep = DefaultLogPercentage, DefaultMinLog, DefaultKeepSnapshots
	}
	switch {
	case c.LogPercentage < 0 || c.LogPercentage > math.MaxInt32:
		return fmt.Errorf("auto-aof-rewrite-percentage must be between 0 and %d, not %d", math.MaxInt32, c.LogPercentage)
	case c.MinLog < 0:
		return fmt.Errorf("auto-aof-rewrite-min-size must not be negative, as %d is", c.MinLog)
	case c.Age < 0:
		return fmt.Errorf("snapshot-age must not be negative, as %v is", c.Age)
	case c.Segments < 0:
		return fmt.Errorf("snapshot-segments must not be negative, as %d is", c.Segments)
	case c.ReplayTime < 0:
		return fmt.Errorf("snapshot-replay-time must not be negative, as %v is", c.ReplayTime)
	case c.Retention.For < 0 || c.Retention.For > autosnap.MaxRetention:
		return fmt.Errorf("log-retention must be between 0 and %s, not %v", autosnap.FormatRetention(autosnap.MaxRetention), c.Retention.For)
	case c.Retention.MaxBytes < 0:
		return fmt.Errorf("log-retention-size must not be negative, as %d is", c.Retention.MaxBytes)
	case c.ScrubInterval < 0:
		return fmt.Errorf("scrub-interval must not be negative, as %v is", c.ScrubInterval)
	case c.ScrubRate < 0, c.ScrubRate == 0 && c.ScrubInterval > 0:
		return fmt.Errorf("scrub-rate must be positive, not %d", c.ScrubRate)
	case c.Keep < 1:
		return fmt.Errorf("keep-snapshots must be at least 1, not %d", c.Keep)
	}
	return nil
}

// newSnapshotter connects a snapshotter to the node. The settings, the shard and admin do not exist yet.
func (n *Node) newSnapshotter() *snapshotter.Snapshotter {
	c := &n.cfg.Snapshots
	return snapshotter.New(snapshotter.Config{
		Cluster: n.cfg.Cluster, Shard: n.cfg.Shard, ClusterMode: n.cfg.clusterMode(), Managed: n.cfg.ManagedParameters,
		Started: n.engine.Started(), SegmentAge: n.cfg.SegmentAge,
		Age: c.Age, Segments: c.Segments, ReplayTime: c.ReplayTime,
		Program: c.Program, Args: c.Args, Environ: c.Env, Keep: c.Keep, RetentionBytes: c.Retention.MaxBytes,
		EncryptionKeys: n.cfg.EncryptionKeys, EncryptSnapshots: n.cfg.EncryptSnapshots,
	}, snapshotter.Env{
		Store:    n.store,
		Logger:   n.log,
		Settings: func() snapshotter.Settings { return n.settings.snapshots() },
		CheckDue: n.checkDue,
		Lock: func(ctx context.Context) (*etcdfence.Snapshotter, error) {
			return n.shard.BecomeSnapshotter(ctx, n.cfg.NodeID)
		},
		Serving:     func() bool { return n.Role() != RoleLoading && n.ready.Load() && n.region.Mode().Writes() },
		WrongClock:  func() bool { return !n.timekeeper.Believed() },
		IsReplica:   func() bool { return n.Role() == RoleReplica && !n.repair.Describe().Disputed },
		HasReplica:  func() bool { return n.leading.Load() != nil && n.readyReplica() != nil },
		Logged:      n.logged.Load,
		Committed:   n.committedSeq,
		Sealed:      n.sealedUpTo,
		ReplayAfter: func(seq uint64) time.Duration { return n.engine.Replay.Between(seq, n.committedSeq()) },
		DataBytes: func() int64 {
			n.engine.Lock()
			defer n.engine.Unlock()
			return n.engine.Keyspace().MemoryUsed()
		},
		Dump: func(w io.Writer) (snapshot.Shard, error) { return n.admin.DumpTo(w) },
	})
}
