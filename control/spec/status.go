package spec

import (
	"fmt"
	"strconv"
	"time"

	"github.com/redoubtdb/redoubt/internal/text/bytesize"
)

// Phase is the state of a resource, as a person and Terraform see it. The words are
// those of Amazon MemoryDB, and modifying for its updating.
type Phase string

// Phases.
const (
	Creating     Phase = "creating"
	Available    Phase = "available"
	Modifying    Phase = "modifying"
	Deleting     Phase = "deleting"
	Snapshotting Phase = "snapshotting" // available, and a snapshot is being made
	CreateFailed Phase = "create-failed"
	Failed       Phase = "failed"     // of a snapshot
	Active       Phase = "active"     // of users, ACLs and parameter groups
	Unreadable   Phase = "unreadable" // of a user whose access string a node cannot read
)

// Endpoint is where clients connect to.
type Endpoint struct {
	Address string `json:"address"`
	Port    int    `json:"port"`
}

// ClusterStatus is what has become of a Cluster. The names are those of the
// attributes of aws_memorydb_cluster where that has them.
type ClusterStatus struct {
	Status Phase `json:"status"`
	// Reason is why it is not what was asked for, for people; "" when it is, or when
	// it is on its way.
	Reason string `json:"reason,omitempty"`
	// ObservedVersion is the newest version of the spec that is carried out in full.
	ObservedVersion int64 `json:"observed_version"`
	// ClusterEndpoint reaches the primary, whichever node that is; zero
	// until there was one. It outlives failovers and changes of the nodes. Only a cluster
	// whose hosts cannot hold an endpoint has the primary itself there. In cluster mode it reaches
	// a node of any shard, from which clients discover the others.
	ClusterEndpoint Endpoint `json:"cluster_endpoint"`
	// ReaderEndpoint reaches a replica, or the primary when there is none; zero where
	// ClusterEndpoint is the primary itself, and in cluster mode.
	ReaderEndpoint Endpoint `json:"reader_endpoint,omitzero"`
	// EndpointHosts are the addresses of all live hosts that serve the endpoints' ports. It is empty if ClusterEndpoint
	// has an address that they share.
	EndpointHosts []string `json:"endpoint_hosts,omitempty"`
	// PrimaryPort leads to the primary on every host; 0: no port does.
	PrimaryPort int `json:"primary_port,omitempty"`
	// SentinelPort is where every host answers as a Redis Sentinel does, for the name of the
	// cluster; 0: nowhere.
	SentinelPort int `json:"sentinel_port,omitempty"`
	// CACertificate is what clients verify its nodes by, PEM; "" without TLS.
	CACertificate string        `json:"ca_certificate,omitempty"`
	Shards        []ShardStatus `json:"shards"`
	// EngineVersion is the newest engine that a node was ever given, "" before there was
	// one. Only a rollback lowers it: the log may hold entries that an older engine does not read.
	EngineVersion string `json:"engine_version"`
	// EnginePatchVersion is the oldest engine that one of its nodes runs.
	EnginePatchVersion string `json:"engine_patch_version"`
	// ParameterGroupStatus is in-sync, or applying while nodes are left that run with
	// other parameters.
	ParameterGroupStatus string `json:"parameter_group_status"`
	// Applied are its ACL, the users of that and its parameter group, as kind/name, each
	// with the time of the change of it (Resource.Updated) that was written for its nodes.
	Applied map[string]time.Time `json:"applied,omitempty"`
	// Stopped: the cluster is being deleted, and none of its nodes is left that could be
	// reached: nothing more is acknowledged, and its final snapshot can be made.
	Stopped bool `json:"stopped,omitempty"`
	// MirrorFinished: the cluster is being deleted, and nothing more is copied to its mirror.
	MirrorFinished bool `json:"mirror_finished,omitempty"`
	// PendingChanges are what is left to do, for people.
	PendingChanges []string `json:"pending_changes,omitempty"`
	// EncryptionKeys are all that the cluster was ever given, as --encryption-key takes them,
	// the present one first.
	EncryptionKeys []string `json:"encryption_keys,omitempty"`
	// RestorableFrom is the earliest moment that another cluster can begin with, as of some minutes
	// ago at most. LogRetention is how far back that is at least, once the cluster is as old.
	RestorableFrom time.Time `json:"restorable_from,omitzero"`
	LogRetention   string    `json:"log_retention,omitempty"`
	// Resharding is the resharding in progress; nil: there is none.
	Resharding *ReshardingStatus `json:"resharding,omitempty"`
	// SpreadingPrimaries reports that nodes have changed, and that the primaries are still to be spread over hosts and zones.
	SpreadingPrimaries bool `json:"spreading_primaries,omitempty"`
	// DataOrigin says whether the data existed before this resource. It is "" for clusters of earlier versions.
	DataOrigin string `json:"data_origin,omitempty"`
	// Region is nil for a cluster without a mirror.
	Region  *RegionStatus `json:"region,omitempty"`
	Upgrade UpgradeStatus `json:"upgrade,omitzero"`
}

// Values of DataOrigin.
const (
	DataCreated = "created" // no data existed under the cluster's name
	DataFound   = "found"   // data existed, and the creation has not succeeded: deleting the cluster keeps the data
	DataAdopted = "adopted" // data existed, and the creation has succeeded
	// DataUnmirrored means that the installation was rebuilt from mirrors, and that this cluster had none.
	DataUnmirrored = "unmirrored"
)

// ReshardingStatus is the progress of a resharding. The totals are 0 until its moves are planned.
type ReshardingStatus struct {
	TargetShards int   `json:"target_shards"`
	SlotsMoved   int   `json:"slots_moved"`
	SlotsTotal   int   `json:"slots_total"`
	BytesMoved   int64 `json:"bytes_moved"`
	BytesTotal   int64 `json:"bytes_total"`
	// WaitingFor is what it waits for, other than copying.
	WaitingFor string `json:"waiting_for,omitempty"`
}

// ShardStatus is one shard of a ClusterStatus.
type ShardStatus struct {
	Name     string       `json:"name"`  // "0001" for shard 0; see Number
	Slots    string       `json:"slots"` // "0-16383" or "0-99,8192-9000"; "" while it has none
	NumNodes int          `json:"num_nodes"`
	Nodes    []NodeStatus `json:"nodes"`
	// LastNode is the number that the newest node got. No number is given twice: what
	// is believed dead may come back.
	LastNode int `json:"last_node"`
	// Status is creating until the shard has joined the cluster and has its slots, modifying while it gives or
	// receives slots or its nodes change, deleting while it is being removed, and otherwise available.
	Status Phase `json:"status,omitempty"`
	// Etcd names the etcd cluster that holds the shard's log.
	Etcd string `json:"etcd,omitempty"`
}

// ShardName is the name of a shard. Names count from 1, as in MemoryDB, and numbers from 0.
func ShardName(number int) string { return fmt.Sprintf("%04d", number+1) }

// Number is the shard's number, as --shard takes it. After a resharding it is not the shard's index in the list.
func (s ShardStatus) Number() int {
	n, _ := strconv.Atoi(s.Name)
	return max(n-1, 0)
}

// NodeStatus is one node of a ShardStatus.
type NodeStatus struct {
	Name             string    `json:"name"` // "shop-0001-003"
	AvailabilityZone string    `json:"availability_zone"`
	Host             string    `json:"host"`
	Role             string    `json:"role"` // primary, replica, loading or ""
	Endpoint         Endpoint  `json:"endpoint"`
	Engine           string    `json:"engine"`
	State            string    `json:"state"` // fleet.State, or what is being done with it
	CreateTime       time.Time `json:"create_time,omitzero"`
}

// Values of ParameterGroupStatus.
const (
	InSync   = "in-sync"
	Applying = "applying"
)

// Sources of a snapshot.
const (
	Manual    = "manual"    // somebody asked for it; never deleted by itself
	Automated = "automated" // by the schedule; deleted after snapshot_retention_limit days
	System    = "system"    // by distance in the log, so that nodes start fast, and daily for its retention
)

// SnapshotStatus is what has become of a Snapshot.
type SnapshotStatus struct {
	Status      Phase     `json:"status"` // creating, available, deleting or failed
	Source      string    `json:"source"`
	Reason      string    `json:"reason,omitempty"`
	CreatedAt   time.Time `json:"created_at,omitzero"`
	ClusterName string    `json:"cluster_name"`
	// ExpiresAt is when a temporary snapshot is deleted. It is set once its cluster's deletion has finished.
	ExpiresAt time.Time `json:"expires_at,omitzero"`
	// ClusterConfiguration is the cluster as it was asked for at the time. A temporary snapshot of a cluster with a
	// key also sets EncryptSnapshots, by which a restore knows that it needs EncryptionKeys.
	ClusterConfiguration *Cluster `json:"cluster_configuration,omitempty"`
	// Parameters are those that the cluster had at the time, including its group's. An older control plane leaves it nil.
	Parameters map[string]string `json:"parameters,omitzero"`
	// URIs are its files, one a shard.
	URIs []string      `json:"uris,omitempty"`
	Size bytesize.Size `json:"size"`
	Keys int           `json:"keys"`
	// EncryptionKeys are all that the cluster was ever given, as --encryption-key takes them,
	// the present one first.
	EncryptionKeys []string `json:"encryption_keys,omitempty"`
}

// UserStatus is what has become of a User: modifying until its last change was written
// for the nodes of all clusters that have it, which take it within a second.
type UserStatus struct {
	Status   Phase    `json:"status"`
	ACLNames []string `json:"acl_names"`
	// Unread are the nodes that cannot read its access string, as one of another version may not.
	Unread []UnreadRules `json:"unread,omitempty"`
}

// UnreadRules says that a node cannot read a user's access string.
type UnreadRules struct {
	Cluster string `json:"cluster"`
	Node    string `json:"node"`
	Reason  string `json:"reason"`
	// Kept: the user has its earlier rules there. Otherwise it cannot log in there.
	Kept bool `json:"kept"`
}

// String says it to a person.
func (u UnreadRules) String() string {
	effect := "the user cannot log in to that node"
	if u.Kept {
		effect = "that node still applies the user's previous rules"
	}
	return fmt.Sprintf("node %s cannot parse the access string (%s): %s", u.Node, u.Reason, effect)
}

// SetStatus is the status of an ACL or a ParameterGroup, by the same rule. What of a
// parameter group takes effect when a node starts is ClusterStatus.ParameterGroupStatus.
type SetStatus struct {
	Status   Phase    `json:"status"`
	Clusters []string `json:"clusters"`
}
