package rescue

import "github.com/redoubtdb/redoubt/wal"

// Disk is what the data directory of a stopped etcd member has of the log heads.
type Disk struct {
	Name  string `json:"name"`            // where it is, for people
	Error string `json:"error,omitempty"` // why some or all of it could not be read
	// Term and Index are those of the last entry of its raft log.
	Term  uint64 `json:"term"`
	Index uint64 `json:"index"`
	Heads []Head `json:"heads"`
}

// Head is one shard's part of a Disk.
type Head struct {
	Cluster string `json:"cluster"`
	Shard   int    `json:"shard"`
	Owner   string `json:"owner"` // the ID under which that etcd owned the shard's objects
	// Committed is the log's end at the member's commit index. End is its end after all of the member's raft log. A member
	// records a commit only later, so the entries in between usually include the last acknowledged ones.
	Committed wal.Position `json:"committed"`
	End       wal.Position `json:"end"`
	Entries   [][]byte     `json:"entries"` // encoded, with their pieces joined
}
