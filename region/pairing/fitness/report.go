// Package fitness decides whether a standby can take over from its source. It does no I/O.
//
// Each region of a pair publishes a Report of itself (package pairstore). Check compares the two, and is the only place
// that decides: pairing, switchovers, promotions, key rotation, health and the metrics all use its findings.
//
// A finding blocks an action only if a report proves it. What an older version does not report, and a report that is
// missing or old, gives an Unknown finding, which blocks nothing. The source's report is optional.
package fitness

import (
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/internal/crypto/masterkey"
)

// MaxAge is the age after which a standby's report proves nothing.
const MaxAge = 2 * time.Minute

// Report is a region's description of itself. Its JSON form is stored, and readers ignore fields that they do not know.
type Report struct {
	Region string    `json:"region"`
	Record uint64    `json:"record"` // the number of the region's newest record
	Time   time.Time `json:"time"`
	Shards []Shard   `json:"shards"`
	// Cluster is the name that both regions use. Older versions report none.
	Cluster string `json:"cluster,omitempty"`
	// UnownedSlots counts the slots that no shard serves. It is 0 during a move.
	UnownedSlots int `json:"unowned_slots,omitempty"`
	// Protected says whether the cluster has deletion protection. It is nil without a control plane, or with an older one.
	Protected *bool `json:"protected,omitempty"`
	// Endpoint is nil in the same cases.
	Endpoint *Endpoint `json:"endpoint,omitempty"`
	// Rolling says that the region follows overwritten objects to their numbered keys; see CheckRelease.
	Rolling bool `json:"rolling,omitempty"`
	// Fate is set only by a standby, in its copy of the source's last report.
	Fate Fate `json:"fate,omitempty"`
}

// Fate is what has become of a region's cluster that is no longer in its bucket.
type Fate string

// The fates.
const (
	Deleted  Fate = "deleted"
	Replaced Fate = "replaced" // by a cluster of the same name that is no part of the pair
)

// Shard is one shard in one region.
type Shard struct {
	Number  int     `json:"number"`
	Writing bool    `json:"writing,omitempty"`
	Sealed  uint64  `json:"sealed"`
	Level   int     `json:"level,omitempty"`
	Key     DataKey `json:"data_key,omitzero"`
	// KeyError is why a node that has since exited, or the reporting process, could not unwrap the data key.
	KeyError string  `json:"key_error,omitempty"`
	Bucket   *Bucket `json:"bucket,omitempty"` // nil: not examined
	Nodes    []Node  `json:"nodes,omitempty"`
}

// DataKey is a shard's newest data key. It is zero without encryption.
type DataKey struct {
	Generation uint32 `json:"generation"`
	MasterKey  string `json:"master_key"` // the ID of the key that has wrapped it
}

// Bucket is what a standby's bucket has of a shard.
type Bucket struct {
	// Missing is the first entry that the shard has followed, and that a restarted node would not find. 0: none.
	Missing uint64 `json:"missing,omitempty"`
	// Damage describes an unreadable object that a restarted node would need.
	Damage string `json:"damage,omitempty"`
	// FormerKeys have wrapped earlier data keys. They are listed only while a node wraps with another key than the newest.
	FormerKeys []string `json:"former_keys,omitempty"`
}

// Node is a registered node.
type Node struct {
	ID      string `json:"id"`
	Version string `json:"version"`
	Reads   int    `json:"reads"` // the highest format level
	Leader  bool   `json:"leader,omitempty"`
	Applied uint64 `json:"applied"`

	// Cluster and Standalone say which clients it serves.
	Cluster    bool `json:"cluster,omitempty"`
	Standalone bool `json:"standalone,omitempty"`
	// Dialect is its module-dialect. Older versions report none.
	Dialect string `json:"dialect,omitempty"`

	Policy     string `json:"maxmemory_policy,omitempty"` // empty: its memory is unknown
	MaxMemory  int64  `json:"maxmemory,omitempty"`        // 0: no limit
	UsedMemory int64  `json:"used_memory,omitempty"`

	MasterKey  string   `json:"master_key,omitempty"`  // that it wraps with
	MasterKeys []string `json:"master_keys,omitempty"` // that it unwraps with; empty in older versions
	Holds      uint32   `json:"holds,omitempty"`       // the newest data key that it has unwrapped
	KeyError   string   `json:"key_error,omitempty"`
}

// Writing reports whether every shard accepts writes.
func (r *Report) Writing() bool {
	return !slices.ContainsFunc(r.Shards, func(s Shard) bool { return !s.Writing })
}

// shard returns the zero Shard if the report, which may be nil, has none of that number.
func (r *Report) shard(number int) Shard {
	if r != nil {
		if i := slices.IndexFunc(r.Shards, func(s Shard) bool { return s.Number == number }); i >= 0 {
			return r.Shards[i]
		}
	}
	return Shard{}
}

// leader returns the shard's leader, or else any of its nodes, or else the zero Node.
func (s Shard) leader() Node {
	if len(s.Nodes) == 0 {
		return Node{}
	}
	return s.Nodes[max(0, slices.IndexFunc(s.Nodes, func(n Node) bool { return n.Leader }))]
}

// Holds reports whether a node has unwrapped a generation of the data key.
func (s Shard) Holds(generation uint32) bool {
	return slices.ContainsFunc(s.Nodes, func(n Node) bool { return n.Holds >= generation })
}

func (n Node) evicts() bool { return n.Policy != "" && n.Policy != "noeviction" }

// lacks reports whether the node is known not to have a master key.
func (n Node) lacks(id string) bool {
	return id != "" && (n.MasterKey == "" || len(n.MasterKeys) > 0 && !hasKey(n.MasterKeys, id))
}

func hasKey(ids []string, id string) bool {
	return slices.ContainsFunc(ids, func(other string) bool { return masterkey.Same(id, other) })
}
