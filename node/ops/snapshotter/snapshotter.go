// Package snapshotter takes a node's automatic snapshots, and tracks the newest snapshot of its shard.
//
// Package autosnap decides when a snapshot is due. A lock in etcd lets one node of the shard take it, preferably
// a replica. A child process does the work, and is killed before it can exhaust the node's memory.
package snapshotter

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/mem/memlimit"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot"
)

// Config is what does not change while a node runs. node.SnapshotConfig documents the limits and the child's options.
type Config struct {
	Cluster     string
	Shard       int
	ClusterMode bool
	Managed     bool      // a control plane takes the snapshots
	Started     time.Time // Age counts from here until the first snapshot
	SegmentAge  time.Duration

	// The limits at which a snapshot is due.
	Age        time.Duration
	Segments   int
	ReplayTime time.Duration

	// The child process.
	Program          string
	Args, Environ    []string
	Keep             int
	RetentionBytes   int64
	EncryptionKeys   []string
	EncryptSnapshots bool
}

// Settings are the values that CONFIG SET can change.
type Settings struct {
	LogPercentage int64         // auto-aof-rewrite-percentage; 0 disables automatic snapshots
	MinLog        int64         // auto-aof-rewrite-min-size
	Retention     time.Duration // log-retention
}

// Env is what a Snapshotter needs of its node. Only DataBytes and Dump may wait for the engine.
type Env struct {
	Store    *s3segments.Store
	Logger   *slog.Logger
	Settings func() Settings
	// CheckDue reports whether a periodic request to object storage should be made, given when it last succeeded.
	CheckDue func(last time.Time) bool
	// Lock acquires the shard's snapshot lock.
	Lock func(context.Context) (*etcdfence.Snapshotter, error)

	Serving    func() bool // the node has loaded its data and caught up, and is not in a standby
	IsReplica  func() bool // and its data is not disputed
	HasReplica func() bool // the node is the primary, and a replica follows it
	WrongClock func() bool // the wall clock, which dates a snapshot, is unchecked or outvoted

	Logged      func() uint64                  // payload bytes that the node has appended or applied
	Committed   func() uint64                  // the last committed entry that the node has
	Sealed      func() uint64                  // the last entry known to be in a segment
	ReplayAfter func(seq uint64) time.Duration // estimated time to replay the committed entries after seq

	DataBytes func() int64 // memory used by the data
	Dump      Dump
}

// Snapshotter takes and tracks the snapshots of one shard. The node runs Run and Watch, each in one goroutine.
// Any goroutine may call the methods that report its state, which never wait for the engine.
type Snapshotter struct {
	// FreeMemory and RunChild are the operating system's part. Tests may replace them before Run.
	FreeMemory func() int64
	RunChild   func(ctx context.Context, lock *etcdfence.Snapshotter, free int64, dump Dump) error

	cfg  Config
	env  Env
	repo *snapshot.Repo

	// Run owns these.
	seen     snapshot.Distance // as of the last check
	checked  time.Time
	logged   uint64    // Env.Logged at that time
	sealed   uint64    // Env.Sealed at that time
	notUntil time.Time // after a failure, or while another node holds the lock
	failures int       // in a row
	failedAt time.Time // the last one
	overdue  time.Time // since when a snapshot is due that a replica should take; zero: none is

	requested atomic.Uint64 // the entry that a snapshot should include, see Request
	since     atomic.Int64  // when the running snapshot began, in Unix ns; 0: none is running
	made      atomic.Uint64
	failed    atomic.Uint64
	lastError atomic.Pointer[string] // nil: the last attempt did not fail

	listed atomic.Pointer[listing] // nil before the first
	relist chan struct{}           // wakes Watch
}

// New returns a Snapshotter. It calls no function of env.
func New(cfg Config, env Env) *Snapshotter {
	s := &Snapshotter{FreeMemory: memlimit.Free, cfg: cfg, env: env, relist: make(chan struct{}, 1)}
	s.RunChild, s.repo = s.runChild, s.openRepo()
	return s
}

func (s *Snapshotter) openRepo() *snapshot.Repo {
	return snapshot.Open(s.env.Store, s.cfg.Cluster, snapshot.Options{Logger: s.env.Logger})
}
