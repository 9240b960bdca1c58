package metrics

import (
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/node/coord/standby"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/node/memory/defrag"
	"github.com/redoubtdb/redoubt/snapshot/scrub"
	"github.com/redoubtdb/redoubt/snapshot/verdict"
)

// Config is what does not change while a node runs.
type Config struct {
	Cluster, NodeID, Zone string
	Shard                 int
	Version               string
	HeadLimit             int64
	TLS                   bool // the node serves clients over TLS
}

// Env is what a scrape reads. Its functions must be safe for concurrent use, and must not take the engine's lock.
type Env struct {
	Verification func() verdict.Record

	// The engine.
	View      func() *engine.View
	Health    *engine.Health
	MaxMemory func() int64
	Defrag    func() defrag.Stats

	// The log.
	Role     func() engine.Role
	Term     func() Term
	TermsWon func() uint64
	Applied  func() uint64 // the last committed entry in the node's data
	Lag      func() (entries uint64, ms int64)
	DataKey  func() uint32 // its generation
	Region   func() standby.Status

	Quarantined func() bool

	// Object storage.
	StoreUp   func() bool
	Snapshots Snapshots

	// Scrubbing.
	Scrub       func() scrub.Health
	EtcdDiffers func() bool

	// Clients.
	Clients           func() int
	MaxClients        func() int64
	WaitingForMemory  func() int
	ClientWaits       func() uint64
	LongestWaits      func() map[string]time.Duration // by budget; it always has all budgets
	DroppedWrites     func() uint64
	TLSFailures       func() uint64
	CertificateExpiry func() time.Time // called only with Config.TLS
}

// Term is the state of a primary's term. It is zero on a replica.
type Term struct {
	LeaseLeft   time.Duration
	HeadBytes   int64
	QueuedBytes int64   // executed and not committed
	Depth       int     // appends that may be in flight
	Unsealed    uint64  // committed entries that are in no segment yet
	Missing     float64 // sealed entries that object storage has lost
	Gap         bool    // such a loss has not been acknowledged
	Space       etcdfence.Space
}

// Snapshots is the state of the node's snapshotter.
type Snapshots interface {
	Age() time.Duration
	Seq() uint64
	ReplayTime() time.Duration
	RunningSince() time.Time
	Completed() uint64
	Failed() uint64
}
