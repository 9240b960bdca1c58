// Package spec defines the desired state of clusters, users, ACLs, parameter groups and snapshots, with
// defaults and validation. The resources are modeled on Amazon MemoryDB's. The package uses no network and no
// clock.
package spec

import "github.com/redoubtdb/redoubt/internal/text/bytesize"

// Cluster is one database as it is asked for. Names and meaning are those of
// aws_memorydb_cluster where that has them.
type Cluster struct {
	Name                string `json:"name"`
	Description         string `json:"description"`
	EngineVersion       string `json:"engine_version"` // "" at creation: the newest that enough hosts have
	NumShards           int    `json:"num_shards"`     // a change reshards in place
	NumReplicasPerShard int    `json:"num_replicas_per_shard"`
	// NodeMemory is what each node may use in all: it is its memory limit, and
	// maxmemory is a share of it.
	NodeMemory         bytesize.Size `json:"node_memory"`
	Port               int           `json:"port"` // 0: any that the hosts have free
	ACLName            string        `json:"acl_name"`
	ParameterGroupName string        `json:"parameter_group_name"`
	TLSEnabled         bool          `json:"tls_enabled"`
	ClusterMode        string        `json:"cluster_mode"` // see DefaultMode; cannot be disabled again
	// SnapshotRetentionLimit is in days; 0: no snapshots by themselves.
	SnapshotRetentionLimit int    `json:"snapshot_retention_limit"`
	SnapshotWindow         string `json:"snapshot_window"`    // "05:00-09:00", UTC
	MaintenanceWindow      string `json:"maintenance_window"` // "sun:23:00-mon:01:30", UTC
	// AvailabilityZones that its nodes may be in; none: all that have hosts.
	AvailabilityZones []string          `json:"availability_zones"`
	Tags              map[string]string `json:"tags"`
	// SnapshotName or SnapshotURIs (s3://.../file.rdb, which the control plane must be
	// allowed to read) is what a new cluster begins with; one of them at most.
	SnapshotName string   `json:"snapshot_name,omitempty"`
	SnapshotURIs []string `json:"snapshot_uris,omitempty"`
	// SkipUnsupported leaves out of those files what has no equivalent, such as modules' values.
	SkipUnsupported bool `json:"skip_unsupported,omitempty"`
	// SkipUnsupportedIndexes is SkipUnsupported for search indexes only.
	SkipUnsupportedIndexes bool `json:"skip_unsupported_indexes,omitempty"`
	// AllowIncomplete accepts SnapshotURIs that hold only some shards of a cluster.
	AllowIncomplete bool `json:"allow_incomplete,omitempty"`
	// RestoreFrom, in place of those, is a cluster whose data a new one begins with, as it was at
	// RestoreAt or after the entry RestoreAtSeq. What is stored is a time in UTC: see FixRestore.
	RestoreFrom  string `json:"restore_from,omitempty"`
	RestoreAt    string `json:"restore_at,omitempty"`
	RestoreAtSeq int64  `json:"restore_at_seq,omitempty"`
	// KMSKeyARN is the key that wraps the keys of its log: the ARN of a key in AWS KMS, or
	// file:PATH of a key file on every host and control plane. It can be given later and
	// changed, but not taken away.
	KMSKeyARN string `json:"kms_key_arn,omitempty"`
	// EncryptSnapshots seals snapshots as the log is sealed; they are no plain RDB files then.
	EncryptSnapshots bool `json:"encrypt_snapshots,omitempty"`
	// PlainSnapshots makes package client send a false EncryptSnapshots for a new cluster, instead of asking for the default.
	PlainSnapshots bool `json:"-"`
	// CAGeneration is raised to have the cluster's certificate authority replaced.
	CAGeneration int `json:"ca_generation,omitempty"`
	// RestartedAt is when a rolling restart was last requested, in RFC 3339. Every change restarts the nodes.
	RestartedAt string `json:"restarted_at,omitempty"`
	// MirrorStore names the store of another region, among those that the control plane's operator has allowed.
	// The primary region copies the cluster there.
	MirrorStore string `json:"mirror_store,omitempty"`
	// MirrorRetention is how far back the mirror can be restored; "": the default.
	MirrorRetention string `json:"mirror_retention,omitempty"`
	// Standby creates the cluster as the standby of the one in MirrorStore. Its present role is in the status.
	Standby bool `json:"standby,omitempty"`
	// Drill begins with the latest data of RestoreFrom, and keeps following its users, parameters and CA.
	Drill bool `json:"drill,omitempty"`
	// UpgradePolicy says whether `redoubt server` raises EngineVersion; "" is UpgradeAutomatic.
	UpgradePolicy string `json:"upgrade_policy,omitempty"`
	// DefaultsVersion selects the defaults. A stored 0 is DefaultsV1; in a request, 0 leaves the choice to the API.
	DefaultsVersion int `json:"defaults_version,omitempty"`
	// EndpointPorts moves the endpoint to these ports, whatever Port says: for the primary, for readers, and for Sentinel
	// clients. Ports left off the end stay as they are, and cluster mode uses only the first.
	EndpointPorts []int `json:"endpoint_ports,omitempty"`
	// Inherit lists the fields that a standby takes from the primary region when it is created. The API completes it.
	Inherit []string `json:"inherit,omitempty"`
	// DeletionProtection makes the API refuse to delete the cluster. In an update, nil keeps the current value, so that
	// a client that does not know the field cannot clear it. It is stored as true or nil: see Protected.
	DeletionProtection *bool `json:"deletion_protection,omitempty"`
	// Parameters override those of the group, and may also be tuning: see ClusterParameterNames. In an update, nil keeps
	// the current ones, and an empty map removes them.
	Parameters map[string]string `json:"parameters,omitzero"`
	// DefaultUser is the user that AUTH with only a password, and any login as "default", means. In an update, nil keeps
	// the current one, and "" removes it. None is stored as nil: see DefaultUserName.
	DefaultUser *string `json:"default_user,omitempty"`
}

// User is who may log in to clusters whose ACL names it. No password is kept, only
// SHA-256 of it in hex.
type User struct {
	Name           string            `json:"name"`
	AccessString   string            `json:"access_string"`   // "on ~app:* +@read", Redis's rules without passwords
	Authentication string            `json:"authentication"`  // "password", "oidc" or "no-password-required"
	PasswordHashes []string          `json:"password_hashes"` // two at most, so that passwords can be rotated
	Tags           map[string]string `json:"tags"`

	// These select the tokens that log in as a user with "oidc". In Subject and Claims, * matches any text.
	Issuer   string            `json:"issuer,omitempty"` // the name of an Issuer
	Audience string            `json:"audience,omitempty"`
	Subject  string            `json:"subject,omitempty"`
	Claims   map[string]string `json:"claims,omitempty"`
}

// ACL is a set of users. "open-access" is there always: the default user may do
// everything without a password.
type ACL struct {
	Name      string            `json:"name"`
	UserNames []string          `json:"user_names"`
	Tags      map[string]string `json:"tags"`
}

// OpenAccess is the ACL that is there always.
const OpenAccess = "open-access"

// ParameterGroup is a set of settings by their redis.conf names, for any number of
// clusters. "default" is there always and empty.
type ParameterGroup struct {
	Name        string            `json:"name"`
	Family      string            `json:"family"` // "redoubt_redis7", or one of MemoryDB's
	Description string            `json:"description"`
	Parameters  map[string]string `json:"parameters"`
	Tags        map[string]string `json:"tags"`
}

// DefaultParameterGroup is the parameter group that is there always.
const DefaultParameterGroup = "default"

// Snapshot is one snapshot of a cluster that is asked for; those that are made by
// schedule have names of their own.
type Snapshot struct {
	Name        string            `json:"name"`
	ClusterName string            `json:"cluster_name"`
	Tags        map[string]string `json:"tags"`
	// Temporary marks a final snapshot that expires TemporaryRetention after its cluster was deleted. It can only be cleared.
	Temporary bool `json:"temporary,omitempty"`
}
