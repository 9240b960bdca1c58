package reconcile

import (
	"fmt"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/etcdfence"
)

// Action is one thing to do. Each can be done twice without harm.
type Action interface {
	// String is what is done, as the message of an event.
	String() string
	// reason is the event's reason, in one word as Kubernetes has them.
	reason() string
}

// Assign makes a host run a node, or changes how it runs it.
type Assign struct {
	Host string
	fleet.Assignment
	// Issue asks for a new certificate.
	Issue bool
	Why   string
	// IssueEtcd asks for a new one to show to etcd.
	IssueEtcd bool
	// Seeds are the addresses that a new certificate covers besides the host's.
	Seeds []string
}

// Why the assignment of a node changes that is not restarted.
const (
	newCertificate   = "its certificate is about to expire"
	otherCertificate = "its certificate needs a new CA, or its private key must be re-encrypted"
)

func (a Assign) renews() bool { return a.Why == newCertificate || a.Why == otherCertificate }

// Unassign forgets a node of which nothing is left.
type Unassign struct{ Host, Node string }

// Handover asks the primary of a shard to let another node have it.
type Handover struct {
	Shard int
	From  string
	To    string
	Epoch int64
	Why   string
	Named bool // a user chose To, which then stays the primary whatever follow-etcd-leader says
}

// request is what etcd is given.
func (a Handover) request() etcdfence.Handover {
	h := etcdfence.Handover{To: a.To, Epoch: a.Epoch, Cause: etcdfence.CauseMaintenance}
	if a.Named {
		h.Cause = etcdfence.CauseOperator
	}
	return h
}

// StartJob begins long work, unless it runs.
type StartJob struct {
	Key  string
	Kind JobKind
	// Shard, Snapshot and URIs say what a shard begins with.
	Shard    int
	Snapshot string
	URIs     []string
	// Shards is how many shards a cluster is created with, or resharded to.
	Shards int
}

// StopJob interrupts a resharding or a mirror whose goal is outdated. The moves in progress continue.
type StopJob struct{ Key string }

func (a StopJob) String() string { return "stop job " + a.Key + ": its goal is outdated" }
func (a StopJob) reason() string { return "StopJob" }

// JobKind is what a job does.
type JobKind string

// Kinds of jobs.
const (
	InitializeShard JobKind = "initialize" // create a new cluster's shards: empty, or from a snapshot
	PurgeCluster    JobKind = "purge"      // delete a cluster's data, but for its manual snapshots
	MakeSnapshot    JobKind = "snapshot"
	RemoveSnapshot  JobKind = "remove-snapshot"
	Reshard         JobKind = "reshard"
	Mirror          JobKind = "mirror" // copy to the other region, or follow it
	PurgeStandby    JobKind = "purge-standby"
	FinishMirror    JobKind = "finish-mirror"
)

// CreateSnapshot asks for a snapshot that nobody else asked for.
type CreateSnapshot struct {
	Name   string
	Source string
}

// DeleteSnapshot lets a snapshot go.
type DeleteSnapshot struct{ Name, Why string }

// RemoveCluster forgets a cluster of which nothing is left.
type RemoveCluster struct{ Name string }

func (a Assign) String() string {
	verb := "assign"
	switch {
	case a.Goal == fleet.Stop:
		verb = "stop"
	case a.renews():
		verb = "renew"
	case a.Generation > 1:
		verb = "restart"
	}
	return fmt.Sprintf("%s node %s on host %s: %s", verb, a.Node, a.Host, a.Why)
}

func (a Assign) reason() string {
	switch {
	case a.Goal == fleet.Stop:
		return "StopNode"
	case a.renews():
		return "RenewCertificate"
	case a.Generation > 1:
		return "RestartNode"
	}
	return "AssignNode"
}

func (a Unassign) String() string { return fmt.Sprintf("node %s has left host %s", a.Node, a.Host) }
func (a Unassign) reason() string { return "NodeGone" }

func (a Handover) String() string {
	return fmt.Sprintf("fail over shard %d from %s to %s: %s", a.Shard, a.From, a.To, a.Why)
}
func (a Handover) reason() string { return "Handover" }

func (a StartJob) String() string {
	shards := fmt.Sprint("shard ", a.Shard)
	if a.Shards > 1 {
		shards = countShards(a.Shards)
	}
	switch {
	case a.Kind == Reshard:
		return "reshard to " + countShards(a.Shards)
	case a.Kind == Mirror:
		return "start the mirror"
	case a.Kind == FinishMirror:
		return "copy the last writes and snapshots to the mirror"
	case a.Kind == checkStorage:
		return "check the storage of " + shards
	case a.Kind == PurgeStandby:
		return "delete the standby, and keep the mirror in its bucket"
	case a.Kind == expireMirrored:
		return "expire the snapshots from the other region"
	case a.Kind == maintainShards:
		return "snapshot and clean up the shards"
	case a.Kind == PurgeCluster:
		return "delete the data"
	case a.Kind == InitializeShard && a.Snapshot != "":
		return fmt.Sprintf("initialize %s from snapshot %s", shards, a.Snapshot)
	case a.Kind == InitializeShard && len(a.URIs) > 0:
		return fmt.Sprintf("initialize %s from %s", shards, strings.Join(a.URIs, ", "))
	case a.Kind == InitializeShard:
		return "initialize " + shards
	case a.Kind == RemoveSnapshot:
		return "remove snapshot " + a.Snapshot
	}
	return "create snapshot " + a.Snapshot
}

func (a StartJob) reason() string {
	return map[JobKind]string{
		InitializeShard: "InitializeShard", PurgeCluster: "DeleteData", Reshard: "Reshard", FinishMirror: "FinishMirror",
		MakeSnapshot: "MakeSnapshot", RemoveSnapshot: "RemoveSnapshot", Mirror: "StartMirror", PurgeStandby: "DeleteStandby",
		checkStorage: "CheckStorage",
	}[a.Kind]
}

func (a CreateSnapshot) String() string {
	return fmt.Sprintf("%s snapshot %s is due", a.Source, a.Name)
}
func (a CreateSnapshot) reason() string { return "SnapshotDue" }
func (a DeleteSnapshot) String() string { return fmt.Sprintf("delete snapshot %s: %s", a.Name, a.Why) }
func (a DeleteSnapshot) reason() string { return "SnapshotExpired" }
func (a RemoveCluster) String() string  { return fmt.Sprintf("cluster %s was deleted", a.Name) }
func (a RemoveCluster) reason() string  { return "ClusterDeleted" }

// Event is something to tell people.
type Event struct {
	Warning bool
	Reason  string
	Message string
}

// Decision is what to do about a cluster now.
type Decision struct {
	// Status is written first, if it is another than before: numbers that nodes get
	// are in it.
	Status spec.ClusterStatus
	// Actions are done in order; when one fails the rest waits for the next decision.
	Actions []Action
	// Preflights are the checks that restarts wait for. They change nothing, and are no events.
	Preflights []Preflight
	// Reach names the nodes of which a later decision needs to know that clients can connect to them.
	Reach []string
	// Removed are the nodes of an encrypted cluster that have exited, and that Actions unassign.
	Removed []Assigned
	// Operations have changed.
	Operations []Operation
	// Events beyond those that the actions are.
	Events []Event
	// Again is how soon time alone may change the decision; 0: it will not.
	Again time.Duration
	// Stalled: something is left to do that the hosts as they are cannot do.
	Stalled bool
}

// States of operations.
const (
	OpPending = "pending"
	OpRunning = "running"
	OpDone    = "done"
	OpFailed  = "failed"
)
