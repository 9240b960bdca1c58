package wire

import "github.com/redoubtdb/redoubt/control/spec"

// Source asks whether a new cluster could begin with some data. The fields are a spec.Cluster's.
type Source struct {
	SnapshotURIs []string `json:"snapshot_uris,omitempty"`
	RestoreFrom  string   `json:"restore_from,omitempty"`
	RestoreAt    string   `json:"restore_at,omitempty"`
	RestoreAtSeq int64    `json:"restore_at_seq,omitempty"`

	AllowIncomplete bool `json:"allow_incomplete,omitempty"`
}

// SourceCheck is the answer to a Source that is not refused.
type SourceCheck struct {
	// Missing is what would have to be made first.
	Missing []spec.Problem `json:"missing,omitempty"`
}

// StreamNote is a line of a streamed response that is not a change.
type StreamNote struct {
	// Resume is the position up to which all was sent.
	Resume string `json:"resume,omitempty"`
	// Search says how far the search for a key's history is.
	Search *SearchProgress `json:"search,omitempty"`
	// Earlier, in the last line of a history, counts the changes before those that were sent.
	Earlier int `json:"earlier,omitempty"`
	// Oldest, in the last line of a history, is the oldest retained entry if earlier ones were deleted.
	Oldest uint64 `json:"oldest,omitempty"`
	// Progress says how far the plan of a restore is.
	Progress *RestoreProgress `json:"progress,omitempty"`
	// Plan is in the last line of the response to plan-restore.
	Plan *RestorePlan `json:"plan,omitempty"`
	// End is set in the last line. Without one the stream has broken off.
	End bool `json:"end,omitempty"`
	// Error is why it ends, unless all that was asked for was sent.
	Error *Problem `json:"error,omitempty"`
	// Shard, in the history of a sharded cluster, is whose log Oldest counts in. Each truncated log has such a line.
	Shard *int `json:"shard,omitempty"`
	// Lost is in the last line of the list of lost writes.
	Lost *LostWrites `json:"lost,omitempty"`
}

// SearchProgress counts the segments in a search for a key's history.
type SearchProgress struct {
	Segments int `json:"segments"` // in the requested time
	Checked  int `json:"checked"`  // whose key filter has been read
	Matching int `json:"matching"` // that may contain the key
	Read     int `json:"read"`
}
