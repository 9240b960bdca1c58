package admin

import (
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/node/engine"
)

// Status is a node's state at one moment.
type Status struct {
	Bind          string
	Port, TLSPort int // 0: not served
	MaxClients    int64
	SystemMemory  int64  // bytes that the process may use
	HeadBytes     int64  // of the log in etcd; 0 on a replica
	QueuedBytes   int64  // of writes that wait for their commit
	Owner         string // of the shard's objects, see s3segments.Owner
	Load          Load
	Snapshots     Snapshots
}

// Load is the progress of loading the data.
type Load struct {
	Started                 int64 // Unix seconds
	TotalBytes, LoadedBytes int64
	Percent                 float64
	SecondsLeft             int64
	Phase                   string
	Keys                    int64 // that were there when the data was last loaded
}

// Snapshots describes the shard's newest snapshot, and those that this node makes.
type Snapshots struct {
	Time    int64     // of the newest, in Unix seconds; 0: there is none
	Took    int64     // seconds to make it; -1: there is none
	Seq     uint64    // its last entry
	Failed  bool      // it is damaged, or this node has failed to make the next
	Running time.Time // when this node began the next; zero: it makes none
	Made    uint64    // by this node
}

// Replication is a node's place in its shard.
type Replication struct {
	Primary   bool
	Committed uint64               // the last committed entry, on the primary
	Replicas  []etcdfence.NodeInfo // the shard's other nodes, as they last registered

	Leader          *etcdfence.Leader // nil: none is known
	LeaderlessSince int64             // Unix seconds; 0: there is a primary, or never was
	LagEntries      uint64
	LagMillis       int64
	Disputed        bool // see etcdfence.NodeRepair
}

// ReadyReplica returns the replica that has applied the most, or nil. It skips those whose data is disputed.
func (r Replication) ReadyReplica() *etcdfence.NodeInfo {
	var best *etcdfence.NodeInfo
	for i, n := range r.Replicas {
		if n.Role == engine.Replica.String() && !n.Repair.Disputed && (best == nil || n.Applied > best.Applied) {
			best = &r.Replicas[i]
		}
	}
	return best
}
