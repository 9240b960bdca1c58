package etcdfence

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/redoubtdb/redoubt/wal"
)

// Sealed is the pointer that says up to where the log is in segments: entries
// up to Seq are durable in S3 and have left the head.
type Sealed struct {
	Seq       uint64    // last sealed entry; 0: none
	Epoch     int64     // epoch of that entry
	Chain     uint64    // running checksum after that entry
	EpochBase int64     // added to etcd revisions to make epochs; set by Initialize, kept by Trim
	Segment   string    // key of the segment that ends with Seq
	Time      time.Time // when the pointer was moved; in a standby, when that entry was written
	Mode      Mode      // changed only by Modes
}

// Position is the place in the log after the last sealed entry.
func (s Sealed) Position() wal.Position {
	return wal.Position{Seq: s.Seq, Epoch: s.Epoch, Chain: s.Chain}
}

// sameLog tells whether two pointers say the same about the log. Time is when
// somebody said it, and a seal tried twice may carry two.
func (s Sealed) sameLog(o Sealed) bool {
	return s.Position() == o.Position() && s.EpochBase == o.EpochBase && s.Segment == o.Segment
}

type sealedJSON struct {
	Seq       uint64    `json:"seq"`
	Epoch     int64     `json:"epoch"`
	Chain     string    `json:"chain"`
	EpochBase int64     `json:"epoch_base"`
	Segment   string    `json:"segment,omitempty"`
	Time      time.Time `json:"time"`
	Mode      Mode      `json:"mode,omitzero"`
}

// MarshalJSON writes the form stored in etcd, with Chain in hexadecimal.
func (s Sealed) MarshalJSON() ([]byte, error) {
	return json.Marshal(sealedJSON{s.Seq, s.Epoch, fmt.Sprintf("%016x", s.Chain), s.EpochBase, s.Segment, s.Time, s.Mode})
}

// UnmarshalJSON reads what MarshalJSON writes.
func (s *Sealed) UnmarshalJSON(b []byte) error {
	var j sealedJSON
	if err := json.Unmarshal(b, &j); err != nil {
		return err
	}
	chain, err := strconv.ParseUint(j.Chain, 16, 64)
	if err != nil {
		return fmt.Errorf("chain %q: %w", j.Chain, err)
	}
	if j.Epoch < 0 || j.EpochBase < 0 {
		return fmt.Errorf("epoch %d, epoch_base %d: must not be negative", j.Epoch, j.EpochBase)
	}
	if !slices.Contains(phases, j.Mode.Phase) {
		return fmt.Errorf("unknown mode %q", j.Mode.Phase)
	}
	*s = Sealed{j.Seq, j.Epoch, chain, j.EpochBase, j.Segment, j.Time, j.Mode}
	return nil
}

// Leader is who leads a shard. Epoch and LeaseID are not in the JSON value:
// they follow from the key's CreateRevision and lease.
type Leader struct {
	NodeID  string `json:"node_id"`
	Address string `json:"address"` // where clients reach it, host:port
	// TLSAddress is where they reach it over TLS. Empty: nowhere. The same as
	// Address: only over TLS.
	TLSAddress string `json:"tls_address,omitempty"`
	AZ         string `json:"az"`
	TTL        int64  `json:"ttl,omitempty"` // of the lease, in seconds; 0: of a version that writes no renewals
	Epoch      int64  `json:"-"`
	LeaseID    int64  `json:"-"`
	// Standby says that the term is read-only. Its epoch orders the terms of this etcd, and is not in the log.
	Standby bool `json:"standby,omitempty"`
}

// storedLeader is the value of the leader key.
type storedLeader struct {
	Leader
	// EpochBase is that of the campaign, for a shard with a Mode: its base can change during a term, or a watch.
	EpochBase *int64 `json:"epoch_base,omitempty"`
}

// The roles that a node registers.
const (
	RoleLoading = "loading"
	RoleReplica = "replica"
	RolePrimary = "primary"
)

// NodeInfo is what a node says of itself under nodes/<id>.
type NodeInfo struct {
	ID         string `json:"id"`
	Address    string `json:"address"`               // where clients reach it, host:port
	TLSAddress string `json:"tls_address,omitempty"` // as in Leader
	Sentinel   string `json:"sentinel,omitempty"`    // where it answers as a Redis Sentinel does; empty: nowhere
	AZ         string `json:"az"`
	Shard      int    `json:"shard"`
	Role       string `json:"role"`               // RolePrimary, RoleReplica or RoleLoading
	Applied    uint64 `json:"applied"`            // seq of the last entry applied
	Dropped    uint64 `json:"dropped,omitempty"`  // seq that was committed when it last had to drop its data
	Version    string `json:"version,omitempty"`  // of the redoubt program
	Reads      int    `json:"reads,omitempty"`    // highest level that it reads, see Shard.Level; 0: the first
	Key        string `json:"key,omitempty"`      // by which other nodes know it that connect to it; "": of a version that takes none
	Relayed    bool   `json:"relayed,omitempty"`  // it takes the clients that relays bring, see RegisterRelay
	Observed   bool   `json:"observed,omitempty"` // it answers observers, see RegisterObserver
	Indexing   bool   `json:"indexing,omitempty"` // it is a replica that still builds the search indexes of the data that it loaded
	Checksum   int    `json:"checksum,omitempty"` // the version of the checksums by which it verifies its memory; 0: it does not
	// TokenLogins: it accepts the logins of users with OIDC.
	TokenLogins bool `json:"token_logins,omitempty"`
	// KeptWrites: it is a deposed primary that still has its data, with uncommitted writes. Its Role is "loading".
	KeptWrites bool `json:"kept_writes,omitempty"`
	// GivesWay: it has KeptWrites that are better discarded, so it withdraws its request for a head start.
	GivesWay bool `json:"gives_way,omitempty"`
	// UnreadUsers are the managed users whose rules it cannot read; nil: none.
	UnreadUsers *UnreadUsers   `json:"unread_users,omitempty"`
	Encryption  NodeEncryption `json:"encryption,omitzero"`
	Placement   NodePlacement  `json:"placement,omitzero"`
	Cluster     NodeCluster    `json:"cluster,omitzero"`
	SlowScript  NodeScript     `json:"slow_script,omitzero"`
	Upgrade     NodeUpgrade    `json:"upgrade,omitzero"`
	Repair      NodeRepair     `json:"repair,omitzero"`
	WriteStop   NodeWriteStop  `json:"write_stop,omitzero"`
	Memory      NodeMemory     `json:"memory,omitzero"`
	Dialect     NodeDialect    `json:"dialect,omitzero"`
	Clock       NodeClock      `json:"clock,omitzero"`
	// LogRetention and LogRetentionSize are its settings of those names; "": of a version without them.
	LogRetention     string `json:"log_retention,omitempty"`
	LogRetentionSize int64  `json:"log_retention_size,omitempty"`
	// SlowReplayFrom is the first entry after the newest snapshot that the node knows, if the log from there on takes
	// longer to replay than its snapshot-replay-time allows, or if a BGSAVE is due; otherwise 0.
	// A control plane then takes a snapshot.
	SlowReplayFrom uint64 `json:"slow_replay_from,omitempty"`
	// ObjectStorage is "ok", or "away" while its requests fail; "": it does not share the checks of an idle shard.
	ObjectStorage string `json:"object_storage,omitempty"`
	// OutOfFiles: it cannot accept connections, because it has reached its limit of open files or the system's.
	OutOfFiles bool `json:"out_of_files,omitempty"`
	// Snapshotting is since when the node has a snapshot of the shard made by itself; zero: it does not.
	// SnapshotError is why its last try failed, and what to do.
	Snapshotting  time.Time `json:"snapshotting,omitzero"`
	SnapshotError string    `json:"snapshot_error,omitempty"`
	Started       time.Time `json:"started"`
	Updated       time.Time `json:"updated"` // when this was said
}

// NodeWriteStop is a primary's report that an export has stopped its writes. At most one field is set.
type NodeWriteStop struct {
	Until  time.Time `json:"until,omitzero"`   // when writes resume, unless the switch commits first
	Target string    `json:"target,omitempty"` // the server that may have been promoted
}

// NodeMemory is what decides whether a node evicts keys as primary. It is zero for older versions.
type NodeMemory struct {
	Max    int64  `json:"max,omitempty"` // maxmemory; 0: no limit
	Used   int64  `json:"used,omitempty"`
	Policy string `json:"policy,omitempty"`
}

// NodeScript is a script or function that has blocked a node for a long time; zero: there is none.
type NodeScript struct {
	Name     string    `json:"name"` // of the function, or the SHA-1 of the script
	Function bool      `json:"function,omitempty"`
	Client   string    `json:"client"` // the caller's address
	Since    time.Time `json:"since"`
}

// String names the script and its caller.
func (s NodeScript) String() string {
	if s.Function {
		return "function " + s.Name + " of client " + s.Client
	}
	return "script " + s.Name + " of client " + s.Client
}

// KillCommand is the Redis command that stops the script.
func (s NodeScript) KillCommand() string {
	if s.Function {
		return "FUNCTION KILL"
	}
	return "SCRIPT KILL"
}

// NodeEncryption is what a node has to encrypt with; zero: nothing.
type NodeEncryption struct {
	MasterKey string `json:"master_key,omitempty"` // names the one that it would wrap a data key with
	Holds     uint32 `json:"holds,omitempty"`      // generation of the newest data key that it has unwrapped
	Writes    uint32 `json:"writes,omitempty"`     // generation of the one that it encrypts with, as primary
	Snapshots bool   `json:"snapshots,omitempty"`  // the shard's snapshots are to be encrypted, too
	Waits     string `json:"waits,omitempty"`      // what keeps it from a newer data key, or the first
	// MasterKeys names all that it unwraps with, separated by spaces. Older versions omit it.
	MasterKeys string `json:"master_keys,omitempty"`
}

// NodePlacement is a node's distance to etcd's leader, and what follows from it. It is zero for older versions.
type NodePlacement struct {
	Follows    bool          `json:"follows,omitempty"`            // its follow-etcd-leader setting
	EtcdLeader uint64        `json:"etcd_leader,omitempty,string"` // ID of the member that RTT refers to; 0: not measured
	RTT        time.Duration `json:"rtt_ns,omitempty"`
	// Reason is why the primary is where it is, and Nearer the ID of a nearer node. Only the primary sets them.
	Reason string `json:"reason,omitempty"`
	Nearer string `json:"nearer,omitempty"`
}

// Cause is why a planned failover was requested. It tells the next primary whether it may move again.
type Cause string

// The causes.
const (
	// CauseOperator keeps the primary on the named node. Requests of older versions have it too.
	CauseOperator Cause = ""
	// CauseMaintenance only wants the primary off its node, as in a drain or an upgrade.
	CauseMaintenance Cause = "maintenance"
	// CausePlacement is the primary's own request to be nearer to etcd's leader. It yields to the others.
	CausePlacement Cause = "placement"
	// CausePin names the current primary. It starts no failover, and keeps the primary where it is.
	CausePin Cause = "pin"
)

// Handover asks the primary to let another node take the shard.
type Handover struct {
	To    string    `json:"to"`    // node to take over; empty: whoever is first
	Epoch int64     `json:"epoch"` // the term that is asked to end; see RequestHandover
	Time  time.Time `json:"time"`  // when it was asked; set by RequestHandover
	Cause Cause     `json:"cause,omitempty"`
	// Unfit is the primary's ID in an automatic request, made because it cannot serve. It may refuse that, and is the
	// last choice for a while. Older versions ignore the field.
	Unfit string `json:"unfit,omitempty"`
}

func parseSealed(kv *mvccpb.KeyValue) (Sealed, error) {
	var s Sealed
	if err := json.Unmarshal(kv.Value, &s); err != nil {
		return s, fmt.Errorf("%w: etcd key %s: %v", wal.ErrCorrupt, kv.Key, err)
	}
	return s, nil
}

func parseLeader(kv *mvccpb.KeyValue, epochBase int64) (*Leader, error) {
	l := &storedLeader{}
	if err := json.Unmarshal(kv.Value, l); err != nil {
		return nil, fmt.Errorf("%w: etcd key %s: %v", wal.ErrCorrupt, kv.Key, err)
	}
	if l.EpochBase != nil {
		epochBase = *l.EpochBase
	}
	l.Epoch = epochBase + kv.CreateRevision
	l.LeaseID = kv.Lease
	return &l.Leader, nil
}

// mustJSON encodes values whose types cannot fail to encode.
func mustJSON(v any) string {
	b, err := json.Marshal(v)
	if err != nil {
		panic(fmt.Sprintf("etcdfence: encode %T: %v", v, err))
	}
	return string(b)
}

// NodeDialect is a node's module-dialect. The zero NodeDialect is Redis's.
type NodeDialect struct {
	Valkey   bool `json:"valkey,omitempty"`
	Mismatch bool `json:"mismatch,omitempty"` // a client library of Valkey has used Redis's in the last hour
}
