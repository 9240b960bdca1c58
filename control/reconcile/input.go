package reconcile

import (
	"time"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/sys/wallclock"
	"github.com/redoubtdb/redoubt/jobs/reshard"
)

// DefaultHostGrace is Policy's HostGrace.
const DefaultHostGrace = 30 * time.Second

// Policy is how patient the control plane is. The zero value of a field is its
// default.
type Policy struct {
	// HostGrace is how long a host must be gone before its nodes are replaced.
	HostGrace time.Duration
	// AgentGrace is the same for a host whose nodes are still there: only its agent
	// is gone.
	AgentGrace time.Duration
	// NodeGrace is how long a node must fail on a host that is there before it is
	// placed elsewhere.
	NodeGrace time.Duration
	// HandoverRetry is how long a hand-over may take before it is asked for again.
	HandoverRetry time.Duration
	// StallGrace is how long what no host can do may hold a change up before whoever waits
	// for it is told that it has failed: until then a host may be replaced. The control plane
	// carries the change out later, too, once one can.
	StallGrace time.Duration
	// SettledHost is how long a host must have been there before nodes move to it for
	// no other reason than that it is in another zone.
	SettledHost time.Duration
	// Lag is how many entries behind the log's tail a replica may be to count as
	// caught up. Nodes say where they are once a second.
	Lag uint64
	// LogPerData and MinLog bound the log behind the newest snapshot, as a share of the
	// snapshot's size and in bytes: beyond, there is another snapshot.
	LogPerData float64
	MinLog     int64
	// EndpointAddress is a name that leads to all hosts, by which clients reach the endpoints of
	// clusters; "": they are told the address of one host.
	EndpointAddress string
	// FormerAddresses are earlier values of it, which certificates keep. An endpoint's certificate is replaced if it
	// has one of DroppedAddresses, so that a forgotten client fails now, and not at some renewal.
	// Both are separated by spaces, which keeps Policy comparable.
	FormerAddresses, DroppedAddresses string
	// ReshardRate limits how many bytes per second the resharding of one cluster copies. Negative: no limit.
	ReshardRate int64
}

func (p Policy) withDefaults() Policy {
	def := func(d *time.Duration, v time.Duration) {
		if *d == 0 {
			*d = v
		}
	}
	def(&p.HostGrace, DefaultHostGrace)
	def(&p.AgentGrace, 15*time.Minute)
	def(&p.NodeGrace, time.Minute)
	def(&p.HandoverRetry, 15*time.Second)
	def(&p.SettledHost, 5*time.Minute)
	def(&p.StallGrace, 10*time.Minute)
	if p.ReshardRate == 0 {
		p.ReshardRate = reshard.DefaultRate
	}
	if p.Lag == 0 {
		p.Lag = 10000
	}
	if p.LogPerData == 0 {
		p.LogPerData = 0.5
	}
	if p.MinLog == 0 {
		p.MinLog = 256 << 20
	}
	return p
}

// Cluster is a cluster as the store has it.
type Cluster struct {
	Name     string
	Version  int64 // of Spec
	Spec     spec.Cluster
	Status   spec.ClusterStatus
	Created  time.Time
	Deleting *Deleting // nil: it is to be
}

// Deleting says how a cluster is to go.
type Deleting struct {
	FinalSnapshotName string `json:"final_snapshot_name,omitempty"`
}

// Host is a host, or one that was there.
type Host struct {
	fleet.Host
	Alive bool
	Since time.Time // since when it has been alive, or gone, as far as is known
}

// Assigned is an assignment and what the agent says of it.
type Assigned struct {
	Host string
	fleet.Assignment
	Status *fleet.Status // nil: nothing yet
	// NotServing is since when the node has been seen not to serve with this
	// generation; zero while it serves.
	NotServing time.Time
}

// Shard is what etcd has of a shard.
type Shard struct {
	Initialized bool
	Tail        uint64
	Sealed      uint64            // the last entry that has left etcd for the bucket
	Leader      *etcdfence.Leader // nil: nobody
	// Asked is the last hand-over that was asked for; nil if none is remembered.
	Asked *Asked
}

// Asked is a hand-over that was asked for.
type Asked struct {
	Epoch int64
	From  string
	To    string
	At    time.Time
	Tries int // with this epoch
}

// Job is long work for one cluster: that it is done shows in what it did.
type Job struct {
	Running   bool
	Progress  string
	Err       string // of the last try, "" if it did not fail
	Permanent bool   // the error will be the same the next time
	RetryAt   time.Time
	Tries     int
	Done      bool
	// Resharding is the progress of a job of the kind Reshard.
	Resharding spec.ReshardingStatus
}

// Snapshot is a snapshot of the cluster, published or to be made.
type Snapshot struct {
	Name     string
	Status   spec.SnapshotStatus
	Deleting bool
	Created  time.Time // of the resource
	// Temporary is spec.Snapshot.Temporary.
	Temporary bool
}

// Log is how far the log has come since the newest snapshot.
type Log struct {
	Known        bool
	Bytes        int64 // in segments behind the newest snapshot
	Segments     int   // their number
	SnapshotSize int64
	SnapshotSeq  uint64 // the snapshot's last entry
	Shard        int
	// Sharded is set instead of the rest if each shard has a log of its own: see ShardedSnapshotter.Maintain.
	Sharded bool
}

// Operation is a change that somebody waits for.
type Operation struct {
	ID      string
	Kind    string
	Version int64 // of the spec that it made
	State   string
	Started time.Time
	// Arguments are what it is about beside the cluster.
	Arguments map[string]string
	Done      int
	Total     int
	Text      string // what is being done, or why it failed
}

func (o Operation) same(p Operation) bool {
	return o.State == p.State && o.Done == p.Done && o.Total == p.Total && o.Text == p.Text
}

// Input is all that Decide looks at.
type Input struct {
	Now     time.Time
	Clock   wallclock.Verdict // on Now
	Policy  Policy
	Cluster Cluster
	// Applied is what was written for the cluster's nodes, see spec.ClusterStatus.
	Applied map[string]time.Time
	// AtStart are the parameters, of the cluster's group, that take effect when a node
	// starts.
	AtStart map[string]string
	Hosts   []Host
	// Assigned is everything that is assigned to hosts, of all clusters.
	Assigned []Assigned
	// Endpoints are those of all clusters, by name.
	Endpoints map[string]fleet.Endpoint
	// Relays are the hosts that hold the cluster's endpoint, as far as they are known.
	Relays []etcdfence.NodeInfo
	// HoldsEndpoints: the control plane may make some.
	HoldsEndpoints bool
	// ChecksStorage says that the Snapshotter is a StorageChecker.
	ChecksStorage bool
	// RunsPreflights says that the driver runs Decision.Preflights.
	RunsPreflights bool
	// Unreachable has, by node, the evidence that clients could not connect to it.
	Unreachable map[string]string
	// Reached has the nodes of a recent Decision.Reach that have passed that check.
	Reached map[string]bool
	// Nodes are the cluster's registered nodes.
	Nodes  []etcdfence.NodeInfo
	Layout Layout
	// Slots are those that the shards of a sharded cluster have published; nil: not known.
	Slots map[int]string
	// Shards by number; those that could not be read are absent.
	Shards     map[int]Shard
	Damage     map[int]Damage
	Jobs       map[string]Job
	Snapshots  []Snapshot
	Log        Log
	Operations []Operation // not ended yet
	// Stalled is since when Decision.Stalled has been set; zero: it was not.
	Stalled time.Time
	Trust   Trust
	// Retention is how far back the cluster is to stay restorable, and Past what there is for that.
	Retention time.Duration
	Past      Past
	Prior     PriorData
	Region    Region
	// Inherited names the settings that the cluster has from another region.
	Inherited []string
	// RemovedUsers names the users among those that the other region does not have.
	RemovedUsers []string
}
