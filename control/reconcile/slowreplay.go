package reconcile

import "github.com/redoubtdb/redoubt/etcdfence"

// slowReplays has, by shard, the latest entry from which a node reports that a replay takes too long.
// Only nodes can measure that, because they execute the log. They report a BGSAVE that is due in the same way.
type slowReplays map[int]uint64

func slowReplaysOf(nodes []etcdfence.NodeInfo) slowReplays {
	slow := slowReplays{}
	for _, n := range nodes {
		if n.SlowReplayFrom > slow[n.Shard] {
			slow[n.Shard] = n.SlowReplayFrom
		}
	}
	return slow
}

// include reports whether a log takes too long to replay. A report from before its newest snapshot does not count.
func (s slowReplays) include(l Log) bool { return s[l.Shard] > l.SnapshotSeq }
