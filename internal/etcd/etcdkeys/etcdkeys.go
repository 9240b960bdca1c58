// Package etcdkeys owns the layout of Redoubt's keys in etcd. The package that writes a key defines its value, and the
// names inside a folder that only it uses. All keys are stored data, so none may be renamed.
//
// A new key is added here. Then decide who may access it (package etcdauth), and whether it must survive the loss of
// etcd (package controlstate, which copies keys to the bucket).
//
// # A cluster: /redoubt/<cluster>/
//
// Types without a package are those of etcdfence.
//
//	nodes/<id>                       JSON NodeInfo, on the node's own lease (5 s)
//	relays/<id>                      the same for a relay, with the key that identifies it to nodes
//	peers/<nnnn>/<id>                a copy of nodes/<id> for its own shard to watch; only in cluster mode
//	directory/<id>                   a copy without the node's progress, for the other shards
//	observers/<id>                   the key of a control plane that may read, import and restore; on a lease
//	topology                         JSON Topology; absent unless the cluster is sharded
//	primaries/<nnnn>                 JSON Primary, on the primary's lease; only in cluster mode
//	slots/<nnnn>                     the slots of a shard, as its primary has published them
//	moves/<id>                       a request to move slots, with cancelled, status and progress below it
//	placement/<nnnn>                 the name of a shard's etcd cluster; absent: main
//	pauses/<id>                      for how long primaries should start no append, see Cut; on a lease
//	reshard                          the last resharding job (package reshard)
//	export                           the targets that an export has promoted; it outlives the cluster
//	upgrade                          JSON level.Hold: the format level that shards may rise to
//	users/<name>                     JSON User, written by the control plane
//	acls/<name>                      JSON: the names of the users in the cluster's ACL
//	parameters/<name>                JSON: a value as CONFIG SET takes it, for --managed-parameters
//	inherited                        reconcile.Inheritance: the settings that come from the other region
//	issuer-keys/<id>                 the keys for users that log in with tokens (package issuerkeys)
//	key-requests/<id>                a node has seen a token with an unknown key
//	creating/<snapshot>              marks unpublished files that the control plane's next attempt may delete
//	hash-seed                        the secret that seeds hash tables and login proofs; written once
//	scrub/                           the status of scrubbing, and requests for it (package scrub)
//	mirrors/<id>                     mirror.Status
//	catalog                          the number of the last catalog that a standby has begun to apply (package mirror)
//	pair                             a copy of the newest pairing.Record (package pairstore)
//	fitness/                         copies of both regions' reports; key errors of nodes that have exited
//	peer-ca                          the certificate authority of the cluster in the other region
//	shards/<nnnn>/hash-seed          the shard's copy of the cluster's hash-seed
//	shards/<nnnn>/keys/<generation>  the newest wrapped data key (package keyring)
//	shards/<nnnn>/roster             the nodes seen recently and the keys that they hold, see Roster
//	shards/<nnnn>/removed/<id>       a node that can never return, on a lease; see RecordRemoval
//	shards/<nnnn>/leader             JSON Leader, on the primary's lease
//	shards/<nnnn>/renewed            JSON renewal: the primary's last one, or that its term is over
//	shards/<nnnn>/sealed             JSON Sealed: the last entry that is in segments, and the Mode
//	shards/<nnnn>/level              JSON: the format level being written; absent: 1
//	shards/<nnnn>/owner              the ID under which this etcd owns the objects, see Claim; never deleted
//	shards/<nnnn>/snapshotter        ID of the node that is creating a snapshot, on its own lease
//	shards/<nnnn>/repair             JSON Repair
//	shards/<nnnn>/gap                JSON Gap, until an operator acknowledges it
//	shards/<nnnn>/reloading          ID of the differing replica that is reloading, on its own lease
//	shards/<nnnn>/log/<seq>          one wal entry; seq as 20 decimal digits
//	shards/<nnnn>/pieces/<seq>-<i>   512 KiB of a large entry, see Pieces; i as 10 digits
//	shards/<nnnn>/handover           JSON Handover, on the primary's lease
//	shards/<nnnn>/verify/            record, request and reports/<name> (package verdict)
//
// # The control plane: /redoubt-control/
//
//	hosts/<host>                 fleet.Host, under the agent's lease
//	draining/<host>              present while the host is drained
//	unfit/<host>                 fleet.Unfitness, written by the host's server
//	assigned/<host>/<node>       fleet.Assignment, written by the control plane
//	status/<host>/<node>         fleet.Status, written by the agent
//	preflight/<host>/<id>        fleet.Preflight and then its result, under the caller's lease
//	endpoints/<cluster>          fleet.Endpoint: the cluster's ports on every host
//	leader/<lease>               candidates for reconciler; the oldest is elected
//	restorers/<lease>            candidates that support restore_from; the value lists other features
//	clusters/<name>              one resource per key: spec, version, status (package store)
//	users/, issuers/, acls/, parameter-groups/, snapshots/<name>
//	pins/<cluster>               a pinned cluster's time of creation
//	imports/<cluster>            its live import, with the source's credentials
//	restores/<cluster>           its latest live restore
//	operations/<id>, events/<id>
//	tokens/<id>                  the SHA-256 of an API token's secret (package token)
//	unannounced-tokens/<id>      a --bootstrap token, until it is in the audit log
//	issuer-keys/<id>             the signing keys of a token issuer (package issuerkeys)
//	deletions/<cluster>/...      objects that are being deleted (package backup)
//	tasks/, claims/, last-task   snapshots that other control planes run (package spread)
//	founding                     store.Founding: the defaults that the installation began with
//	state                        the record of the copy in object storage (package controlstate)
//	findings/<name>              what the leader has found wrong (package health)
//	ca/<cluster>                 the certificate authority of a cluster with TLS
//	health                       never written; the API reads it to check that etcd answers
//
// # The machines of `redoubt server`: /redoubt-server/
//
//	roster/generation       the number of this etcd, which each recovery raises
//	roster/recovering       present until the recovery has finished
//	roster/machines/<name>  a roster.Machine
//	removed/<id>            the tombstone of a machine that was removed
//	tokens/<sha256>         the expiry time of a join token
//	restarting/<id>         present during a planned restart or the join of a machine; it has a lease
//	lock                    held during a membership change, restart or defragmentation
//	heartbeat               a time that the heartbeat in the bucket has reached
//	health                  the last result of package health
//	notifications           what the webhook was told, and the messages that wait (package notify)
//	upgrade                 the latest step of a rolling upgrade; it has a lease
//
// # Additional etcd clusters: /redoubt-etcds/
//
//	<name>  JSON etcdset.Etcd: its endpoints. The main etcd has a key only once it has been drained.
//	.<id>   a short-lived key by which etcdset.Register recognizes an etcd
package etcdkeys

import "fmt"

// The roots. Every key of Redoubt is below one of them.
const (
	Control  = "/redoubt-control/"
	Etcds    = "/redoubt-etcds/"
	Server   = "/redoubt-server/"
	Clusters = "/redoubt/"
)

// Roots returns the roots in etcd's order of keys.
func Roots() []string { return []string{Control, Etcds, Server, Clusters} }

// Cluster is the prefix of a cluster's keys.
func Cluster(name string) string { return Clusters + name + "/" }

// Keys and prefixes relative to Cluster.
const (
	Nodes       = "nodes/"
	Relays      = "relays/"
	Peers       = "peers/"
	Directory   = "directory/"
	Observers   = "observers/"
	Topology    = "topology"
	Primaries   = "primaries/"
	Slots       = "slots/"
	Moves       = "moves/"
	Placement   = "placement/"
	Pauses      = "pauses/"
	Reshard     = "reshard"
	Export      = "export"
	Upgrade     = "upgrade"
	Users       = "users/"
	ACLs        = "acls/"
	Parameters  = "parameters/"
	Inherited   = "inherited"
	IssuerKeys  = "issuer-keys/"
	KeyRequests = "key-requests/"
	Creating    = "creating/"
	HashSeed    = "hash-seed"
	Scrub       = "scrub/"
	Mirrors     = "mirrors/"
	Catalog     = "catalog"
	Pair        = "pair"
	Fitness     = "fitness/"
	PeerCA      = "peer-ca"
	Shards      = "shards/"
)

// Shard is the prefix of a shard's keys.
func Shard(cluster string, shard int) string {
	return fmt.Sprintf("%s%s%04d/", Cluster(cluster), Shards, shard)
}

// Keys and prefixes relative to Shard.
const (
	ShardHashSeed    = "hash-seed"
	ShardDataKeys    = "keys/"
	ShardRoster      = "roster"
	ShardRemoved     = "removed/"
	ShardLeader      = "leader"
	ShardRenewed     = "renewed"
	ShardSealed      = "sealed"
	ShardLevel       = "level"
	ShardOwner       = "owner"
	ShardSnapshotter = "snapshotter"
	ShardRepair      = "repair"
	ShardGap         = "gap"
	ShardReloading   = "reloading"
	ShardLog         = "log/"
	ShardPieces      = "pieces/"
	ShardHandover    = "handover"
	ShardVerify      = "verify/"
)

// EntryName is the name of a log entry in ShardLog.
func EntryName(seq uint64) string { return fmt.Sprintf("%020d", seq) }

// PieceName is the name in ShardPieces of the i-th piece of an entry, counted from 0.
func PieceName(seq uint64, i int) string { return fmt.Sprintf("%020d-%010d", seq, i) }

// Keys and prefixes of the control plane.
const (
	ControlHosts             = Control + "hosts/"
	ControlDraining          = Control + "draining/"
	ControlUnfit             = Control + "unfit/"
	ControlAssigned          = Control + "assigned/"
	ControlStatus            = Control + "status/"
	ControlPreflight         = Control + "preflight/"
	ControlEndpoints         = Control + "endpoints/"
	ControlElection          = Control + "leader" // without the slash, as concurrency.NewElection takes it
	ControlCandidates        = ControlElection + "/"
	ControlRestorers         = Control + "restorers/"
	ControlClusters          = Control + "clusters/"
	ControlUsers             = Control + "users/"
	ControlIssuers           = Control + "issuers/"
	ControlACLs              = Control + "acls/"
	ControlParameterGroups   = Control + "parameter-groups/"
	ControlSnapshots         = Control + "snapshots/"
	ControlPins              = Control + "pins/"
	ControlImports           = Control + "imports/"
	ControlRestores          = Control + "restores/"
	ControlOperations        = Control + "operations/"
	ControlEvents            = Control + "events/"
	ControlTokens            = Control + "tokens/"
	ControlUnannouncedTokens = Control + "unannounced-tokens/"
	ControlIssuerKeys        = Control + "issuer-keys/"
	ControlDeletions         = Control + "deletions/"
	ControlTasks             = Control + "tasks/"
	ControlClaims            = Control + "claims/"
	ControlLastTask          = Control + "last-task"
	ControlFounding          = Control + "founding"
	ControlState             = Control + "state"
	ControlFindings          = Control + "findings/"
	ControlCAs               = Control + "ca/"
	ControlHealth            = Control + "health"
)

// Keys and prefixes of the machines.
const (
	ServerRoster        = Server + "roster/"
	ServerRemoved       = Server + "removed/"
	ServerTokens        = Server + "tokens/"
	ServerRestarting    = Server + "restarting/"
	ServerLock          = Server + "lock"
	ServerHeartbeat     = Server + "heartbeat"
	ServerHealth        = Server + "health"
	ServerNotifications = Server + "notifications"
	ServerUpgrade       = Server + "upgrade"
)
