// Package autosnap decides when a shard needs another snapshot and what it can be made from. It
// looks at nothing itself: nodes and the control plane ask it with what they know.
//
// When a snapshot is due, one node runs `redoubt snapshot automatic` (node/ops/snapshotter). That node holds
// the shard's snapshotter key on a lease. The child process publishes and deletes nothing once the key is
// gone, and first removes what a killed predecessor has left. Nodes managed by a control plane leave
// snapshots to it, and tell it in their registration when the log takes too long to replay (ReplayMeter).
package autosnap

import "time"

// Growth bounds the log behind the newest snapshot, as a share of the snapshot's size and in bytes:
// beyond both there is another snapshot.
type Growth struct {
	Share float64
	Least int64
}

// Exceeded tells whether so many bytes of log are too many behind a snapshot of so many bytes of
// data.
func (g Growth) Exceeded(log, data int64) bool {
	return log > max(g.Least, int64(g.Share*float64(data)))
}

// DefaultSegments is the default SegmentLimit. A node replays so many small segments in about a second.
const DefaultSegments = 1000

// segmentLimitPer is the size of a snapshot that takes about as long to load as DefaultSegments take to fetch.
const segmentLimitPer = 64 << 20

// SegmentLimit bounds the number of segments after the newest snapshot, because each takes a request when a node
// starts. It applies per 64 MiB of a larger snapshot: rewriting that would cost much and hardly shorten a start.
// 0 is no limit.
type SegmentLimit int

// Reached reports whether so many segments are too many after a snapshot of so many bytes.
func (l SegmentLimit) Reached(segments int, data int64) bool {
	return l > 0 && float64(segments) >= float64(l)*max(1, float64(data)/segmentLimitPer)
}

// Policy is when a node makes a snapshot.
type Policy struct {
	Growth
	Segments SegmentLimit
	Replay   ReplayLimit
	Age      time.Duration // of the newest one, at which there is another if anything was written; 0: at none
}

// Log is what a node knows of the log behind the newest snapshot.
type Log struct {
	Bytes    int64         // of the segments behind it
	Segments int           // their number
	Replay   time.Duration // to execute it, including the entries that are not sealed yet
	Data     int64         // bytes of the snapshot; 0: there is none
	Age      time.Duration // of the snapshot; without one, for how long the node has been running
	// Others: this node is the primary, and has replicas that should do it. It does so all the same
	// when twice as much has been written or twice the time has passed: they may be of a version
	// that makes no snapshots, or unable to.
	Others bool
}

// Why is the reason for a snapshot.
type Why string

// The reasons that there are.
const (
	NotDue    Why = ""
	TooLong   Why = "the log since the newest snapshot is too long"
	TooMany   Why = "too many segments were sealed since the newest snapshot"
	TooSlow   Why = "the log since the newest snapshot takes too long to replay"
	TooOld    Why = "the newest snapshot is too old"
	Requested Why = "a client has sent BGSAVE"
)

// Due tells why a node should make a snapshot now, if it should.
func (p Policy) Due(l Log) Why {
	patience := int64(1)
	if l.Others {
		patience = 2
	}
	switch {
	case p.Exceeded(l.Bytes/patience, l.Data):
		return TooLong
	case p.Segments.Reached(l.Segments/int(patience), l.Data):
		return TooMany
	case p.Replay.Reached(l.Replay/time.Duration(patience), l.Data):
		return TooSlow
	case p.Age > 0 && l.Bytes > 0 && l.Age > p.Age*time.Duration(patience):
		return TooOld
	}
	return NotDue
}

// Source is what a snapshot is made from.
type Source int

// The sources that there are, the best first.
const (
	ObjectStorage Source = iota // a merge of the newest snapshot and the log
	Memory                      // the data of this node, which stands still meanwhile
	Nothing                     // neither is possible here
)

// Reserve is the memory that a snapshot's process takes beside the data.
const Reserve = 128 << 20

// mergeMost is what a merge takes in addition to Reserve, however much data there is, unless a value is large.
const mergeMost = 256 << 20

// Need estimates the memory for a snapshot from ObjectStorage, of data that takes so many bytes in a node.
// tmpfs says that temporary files count as memory.
func Need(data int64, tmpfs bool) int64 {
	if tmpfs {
		return Reserve + data + data/2
	}
	return Reserve + min(data+data/2, mergeMost)
}

// Choose decides what a snapshot is made from, given its Need and the free memory. Only a replica's data may stand still.
func Choose(need, free int64, replica bool) Source {
	if need <= free {
		return ObjectStorage
	}
	return WithoutReplay(free, replica)
}

// WithoutReplay is Choose when a replay of the log does not fit into the free memory.
func WithoutReplay(free int64, replica bool) Source {
	if replica && Reserve <= free {
		return Memory
	}
	return Nothing
}

// retryMost bounds the pause after snapshots that failed.
const retryMost = 15 * time.Minute

// Retry is how long a node waits after so many failures in a row.
func Retry(failures int) time.Duration {
	if failures > 5 {
		return retryMost
	}
	return min(30*time.Second<<max(0, failures-1), retryMost)
}
