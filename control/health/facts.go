// Package health derives the conditions of an installation's machines and of clusters, including those run by hand.
//
// [Derive] is the only place that decides, and is a pure function of [Facts]. Commands, the API, the console and the
// metrics all show its result. A report that is missing or old gives an unknown state, never a healthy one. No
// failover, removal or recovery depends on the result.
//
// [Gather] reads the clusters' facts from etcd and the nodes, and never from object storage. Package checkup adds those
// of the machines, and publishes the result under /redoubt-server/health, where the control planes read it. Package
// doctor adds an [Examination], and prints the result of [Explain].
package health

import (
	"time"

	"github.com/redoubtdb/redoubt/control/health/probe"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/crypto/idtoken"
	"github.com/redoubtdb/redoubt/internal/etcd/userrules"
	"github.com/redoubtdb/redoubt/internal/sys/wallclock"
	"github.com/redoubtdb/redoubt/jobs/admin"
	"github.com/redoubtdb/redoubt/region/mirror"
	"github.com/redoubtdb/redoubt/region/pairing/fitness"
	"github.com/redoubtdb/redoubt/relay/observer"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
	"github.com/redoubtdb/redoubt/snapshot/scrub"
	"github.com/redoubtdb/redoubt/wal/level"
)

// Facts are what machines, nodes and etcd have reported.
type Facts struct {
	Now      time.Time
	Previous []wire.Condition // of the last check, for their Since
	// Pending is that of the last check. If it is nil, conditions are reported however briefly they have lasted.
	Pending []wire.Condition
	// Installation is nil without `redoubt server`.
	Installation *Installation
	// Fleet is nil if it was not asked for, or etcd has no quorum, or a recovery is unfinished.
	Fleet *Fleet
	// Unmanaged are the clusters that were asked for, and that are not in the Fleet.
	Unmanaged []*Cluster
	// Examination is nil except in `redoubt doctor`.
	Examination *Examination
}

// Installation is the machines, as one of them sees them.
type Installation struct {
	Unreported bool // no server has published a recent result, and nothing else is known
	SeenFrom   string
	Quorum     bool
	DataLost   bool // so many voters have confirmed the loss of their data that the quorum cannot return
	Recovering bool
	Pending    string // what an operator has yet to do for a rotation or a changed setting
	Machines   []Machine
	// BucketClock is the checking machine's own reading, if it has one.
	BucketClock *wallclock.Offset
	// LocalDisks are those of SeenFrom. A command measures them if that server does not run.
	LocalDisks []wire.Disk
}

// Machine is one server. The State and Disks of its MachineHealth are not set.
type Machine struct {
	wire.MachineHealth
	Up, Voter bool
	Serving   bool // its etcd member follows a leader
	Problem   string
	Vitals    *Vitals // nil if it is down, or runs an earlier version
	// Clock is relative to the checking machine's, or nil. It can be read even if TLS fails, so that Up is false.
	Clock *wallclock.Offset
	// Restarting is set during `redoubt server restart`, for at most condition.ServerRestartTime.
	Restarting bool
	// Joining is set until a new machine is ready, for at most the same time.
	Joining bool
}

// Vitals are a server's measurements of its own machine. Servers exchange the JSON form.
type Vitals struct {
	Probes *probe.Report `json:"probes,omitempty"` // nil for an earlier version

	MovesOff bool `json:"moves_off,omitempty"`
	// Stays are the results of its recent reviews of suspected primaries, by node.
	Stays map[string]Stay `json:"stays,omitempty"`
	// Unreached says for how long each of some voters has not answered it.
	Unreached map[string]time.Duration `json:"unreached_ns,omitempty"`

	Disks []wire.Disk `json:"disks"`
	// NoTempSpace is set while temporary files are refused, because only the disk's reserve is free.
	NoTempSpace bool `json:"no_temp_space,omitempty"`
	// These three are zero without a working etcd member.
	EtcdInUse int64 `json:"etcd_in_use,omitempty"`
	EtcdQuota int64 `json:"etcd_quota,omitempty"`
	EtcdFull  bool  `json:"etcd_full,omitempty"`
	// These two come from the member's metrics, which it serves also while its requests time out.
	EtcdHasLeader bool  `json:"etcd_has_leader,omitempty"`
	Syncs         Syncs `json:"syncs_ns,omitempty"`
	// SlowSyncsFor is how long the 99th percentile of its fsync times has been above condition.SlowFsync.
	SlowSyncsFor time.Duration `json:"slow_syncs_for_ns,omitempty"`
	// FrozenEtcd is the process ID of a member that runs, but does not even serve its metrics.
	FrozenEtcd int `json:"frozen_etcd,omitempty"`

	Readiness *Readiness `json:"readiness,omitempty"` // nil for an earlier version
	// HarmfulRules are the bucket's lifecycle rules that delete or archive data, by cluster.
	HarmfulRules map[string][]string `json:"harmful_rules,omitempty"`

	// Time is the machine's clock at the moment of its answer, and BucketClock is relative to that.
	Time        time.Time         `json:"time,omitzero"`
	BucketClock *wallclock.Offset `json:"bucket_clock,omitempty"`
	// Only etcd's leader writes the heartbeat.
	HeartbeatError      string            `json:"heartbeat_error,omitempty"`
	HeartbeatFailingFor time.Duration     `json:"heartbeat_failing_for_ns,omitempty"`
	Snapshots           []SnapshotProcess `json:"snapshots,omitempty"`
	// WebhookError is why its notifications are not delivered.
	WebhookError string `json:"webhook_error,omitempty"`

	BucketChecked bool      `json:"bucket_checked"`
	BucketError   string    `json:"bucket_error,omitempty"`
	CAExpiry      time.Time `json:"ca_expiry,omitzero"`
	// Age is the time since the measurement, by the machine's own clock.
	Age time.Duration `json:"age_ns"`
}

// Readiness says for how long a server's status has lasted.
type Readiness struct {
	QuorumFor   time.Duration `json:"quorum_for_ns"`    // 0 while it reaches no quorum of etcd
	NotReadyFor time.Duration `json:"not_ready_for_ns"` // 0 while it is ready
}

// SnapshotProcess is a child of a control plane that creates or deletes snapshots.
type SnapshotProcess struct {
	PID     int           `json:"pid"`
	Cluster string        `json:"cluster"`
	Idle    time.Duration `json:"idle_ns"` // for how long it has used almost no CPU time
}

// Fleet is what the control plane manages.
type Fleet struct {
	Err      error // why nothing else is known
	Elected  bool  // a control plane is the leader
	Control  ControlFindings
	Hosts    map[string]spec.Host
	Clusters []Cluster
}

// Cluster is what is known of a cluster.
type Cluster struct {
	Unmanaged    bool // if so, only the name in Spec is set of this group
	Spec         spec.Cluster
	Status       spec.ClusterStatus
	Created      time.Time
	Version      int64     // of Spec
	Updated      time.Time // when Spec last changed
	Processes    []Process
	Deleting     bool
	LockedACL    bool // it has no enabled user
	TokenUsers   bool // its ACL has a user that logs in with tokens
	Backups      []spec.SnapshotStatus
	Certificates []Certificate
	CAExpiry     time.Time // of the CA that clients need for the endpoint; zero if it is unknown

	// The rest is set only if the cluster should be serving.
	Err     error         // why it is incomplete
	Live    *admin.Status // as from Overview, and with each shard's Memory
	Nodes   []Node
	Scrubs  map[int]scrub.Status
	Mirrors []mirror.Status
	Standby fitness.Findings
	Users   userrules.Users // read only if it inherits some
	// IssuerKeys are the fetched keys that its nodes have, by the issuer's ID.
	IssuerKeys map[string]idtoken.Record
	// The nodes' answers were given between these two times.
	Asked, Answered time.Time

	// These are set only by commands.
	Selection     clusterlog.Selection // the shards that were asked for
	NeedsRecovery []string             // how etcd disagrees with the bucket
	LateLogChecks []string             // the primaries that RefreshLogChecks has waited for in vain
	Examination   *Examination
	Hold          level.Hold
}

// ShouldServe reports whether the cluster has been created, and is not being deleted.
func (c Cluster) ShouldServe() bool {
	return c.Unmanaged || c.Status.ObservedVersion > 0 && !c.Deleting
}

// Node is a registered node.
type Node struct {
	etcdfence.NodeInfo
	Answer observer.Answer
}
