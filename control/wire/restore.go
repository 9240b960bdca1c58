package wire

import "time"

// RestoreRequest asks for the plan of a restore into the running cluster. Exactly one of At, AtSeq, AtShards,
// BeforeFlush and Resume must be set.
type RestoreRequest struct {
	At          string `json:"at,omitempty"`           // absolute (UTC if it has no zone) or relative
	AtSeq       uint64 `json:"at_seq,omitempty"`       // the state after this log entry
	AtUnits     int    `json:"at_units,omitempty"`     // with AtSeq: and this many units of the next entry
	BeforeFlush bool   `json:"before_flush,omitempty"` // the state before the last FLUSHALL or FLUSHDB
	// Resume asks for the plan of the cluster's unfinished restore. It excludes all other fields.
	Resume bool `json:"resume,omitempty"`

	Match []string `json:"match,omitempty"` // none: all keys
	// Escaped: the patterns have Go's escapes, such as \xff, because JSON has only text.
	Escaped bool   `json:"escaped,omitempty"`
	DBs     []int  `json:"dbs,omitempty"`  // none: all
	Mode    string `json:"mode,omitempty"` // missing (the default), overwrite or exact

	// AtShards is AtSeq and AtUnits for a sharded cluster. Shards that it omits are taken at the same time.
	AtShards []RestorePoint `json:"at_shards,omitempty"`
}

// RestorePoint is the place in a shard's log after entry Seq and the first Units units of the next one.
type RestorePoint struct {
	Shard int    `json:"shard"`
	Seq   uint64 `json:"seq"`
	Units int    `json:"units,omitempty"`
}

// RestoreShard is one shard's share of a plan.
type RestoreShard struct {
	Shard    int    `json:"shard"`
	Position uint64 `json:"position"`
	Steps    int    `json:"steps"`
}

// RestoreBasis is everything that a plan depends on. Any control plane computes the same plan from it.
type RestoreBasis struct {
	ID      string         `json:"id"`
	Request RestoreRequest `json:"request"`
	// Seq and Units are the restore point: after entry Seq and the first Units units of the next one.
	Seq   uint64    `json:"seq"`
	Units int       `json:"units,omitempty"`
	Time  time.Time `json:"time"`
	// Position is the last log entry that the plan takes into account. Keys written after it are skipped.
	Position uint64    `json:"position"`
	Planned  time.Time `json:"planned"`
	Checksum string    `json:"checksum"`
	// In a sharded cluster, Cut replaces Seq and Units, and Shards replaces Position.
	Cut    []RestorePoint `json:"cut,omitempty"`
	Shards []RestoreShard `json:"shards,omitempty"`
}

// RestorePlan says what a restore would change.
type RestorePlan struct {
	Basis     RestoreBasis `json:"basis"`
	Create    RestoreKeys  `json:"create"`
	Overwrite RestoreKeys  `json:"overwrite"`
	Delete    RestoreKeys  `json:"delete"`
	// ExpiredEarly are those of Create and Overwrite that a wrong clock has expired, or of which it has expired fields.
	ExpiredEarly RestoreKeys `json:"expired_early,omitzero"`
	// Indexes are the search indexes and aliases that the plan creates.
	Indexes []string `json:"indexes,omitempty"`
	// The plan leaves these keys as they are.
	Changed RestoreKeys `json:"changed"` // need the mode overwrite
	Added   RestoreKeys `json:"added"`   // need the mode exact
	Expired RestoreKeys `json:"expired"`

	Bytes int64    `json:"bytes"` // estimated growth of the data
	Notes []string `json:"notes,omitempty"`
}

// RestoreKeys counts keys and names the first few.
type RestoreKeys struct {
	Count    int          `json:"count"`
	Examples []RestoreKey `json:"examples,omitempty"`
}

// RestoreKey names a key for people: a long name is shortened, and one that is not plain text is quoted.
type RestoreKey struct {
	DB   int    `json:"db"`
	Name string `json:"name"`
}

// StartRestore asks for a plan to be applied.
type StartRestore struct {
	Basis RestoreBasis `json:"basis"`
}

// RestoreState is how far a restore is.
type RestoreState string

// States of a restore.
const (
	RestoreRunning   RestoreState = "running"
	RestoreCanceling RestoreState = "canceling"
	// RestoreStopped: it is unfinished, and no control plane works on it. It can be started again or canceled.
	RestoreStopped  RestoreState = "stopped"
	RestoreFinished RestoreState = "finished"
	RestoreCanceled RestoreState = "canceled"
)

// Active reports whether the control plane is still working on a restore.
func (s RestoreState) Active() bool { return s == RestoreRunning || s == RestoreCanceling }

// Restore is a cluster's latest restore.
type Restore struct {
	Basis RestoreBasis `json:"basis"`
	State RestoreState `json:"state"`
	User  string       `json:"user"` // who started it
	// Problem is why it has stopped or canceled itself, or why it is being retried.
	Problem string `json:"problem,omitempty"`
	// OutOfMemory: it has stopped because the next key would exceed the cluster's maxmemory.
	OutOfMemory bool             `json:"out_of_memory,omitempty"`
	Progress    *RestoreProgress `json:"progress,omitempty"` // while it runs

	Steps       int `json:"steps"` // the number of keys in the plan; 0 until the first write
	Created     int `json:"created"`
	Overwritten int `json:"overwritten"`
	Deleted     int `json:"deleted"`
	Skipped     int `json:"skipped"` // written after the plan's position
	Expired     int `json:"expired"` // after the plan was made
	Denied      int `json:"denied"`  // by ACL rules, in a restore that did not use the API
	// SkippedKeys are those that the last attempt saw.
	SkippedKeys RestoreKeys `json:"skipped_keys"`
	// Unrecorded are the keys of shards that have ended their part, and have since been removed or had another restore.
	Unrecorded int `json:"unrecorded,omitempty"`
}

// RestoreProgress is the current phase of planning or applying.
type RestoreProgress struct {
	Phase string `json:"phase"`
	Done  int64  `json:"done"`
	Total int64  `json:"total"` // 0: unknown
}
