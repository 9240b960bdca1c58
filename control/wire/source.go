package wire

import "github.com/redoubtdb/redoubt/control/spec"

// Source asks whether a new cluster could begin with some data. The fields are a spec.Cluster's.
type Source struct {
	SnapshotURIs []string `json:"snapshot_uris,omitempty"`
	RestoreFrom  string   `json:"restore_from,omitempty"`
	RestoreAt    string   `json:"restore_at,omitempty"`
	RestoreAtSeq int64    `json:"restore_at_seq,omitempty"`
}

// SourceCheck is the answer to a Source that is not refused.
type SourceCheck struct {
	// Missing is what would have to be made first.
	Missing []spec.Problem `json:"missing,omitempty"`
}

// StreamNote is a line of a stream of changes that is no change.
type StreamNote struct {
	// Resume is the position up to which all was sent.
	Resume string `json:"resume,omitempty"`
	// End is set in the last line. Without one the stream has broken off.
	End bool `json:"end,omitempty"`
	// Error is why it ends, unless all that was asked for was sent.
	Error *Problem `json:"error,omitempty"`
}
