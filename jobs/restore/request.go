package restore

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/redoubtdb/redoubt/data/command"
)

// Errors that callers tell apart. Others are those of etcd, object storage and package snapshot, such as
// snapshot.ErrOutOfReach for a moment that the log does not cover.
var (
	// ErrRequest means that a Request or Basis is invalid.
	ErrRequest = errors.New("invalid restore request")
	// ErrNoFlush means that the retained log has no flush for Request.BeforeFlush.
	ErrNoFlush = errors.New("the retained log has no FLUSHALL or FLUSHDB")
	// ErrUnfinished means that another restore must be resumed or cancelled first.
	ErrUnfinished = errors.New("another restore is unfinished")
	// ErrResharded means that a shard of the plan is moving slots, or that keys of the plan have moved since it was made.
	ErrResharded = errors.New("slots are moving, or have moved since the plan was made: wait for the resharding or cancel it, then make a new plan")
	// ErrNone means that there is no unfinished restore to resume or cancel.
	ErrNone = errors.New("there is no unfinished restore")
	// ErrCancelled means that the restore was cancelled while it ran.
	ErrCancelled = errors.New("the restore was cancelled")
	// ErrMemory means that the next key would exceed maxmemory. The restore can be resumed.
	ErrMemory = errors.New("the next key does not fit in maxmemory")
	// ErrImporting means that the cluster accepts no writes until its import ends.
	ErrImporting = errors.New("the cluster is importing from another server: finish or abort the import first")
	// ErrIndexRefused means that the keys were restored, but the primary has refused to create an index or alias.
	ErrIndexRefused = errors.New("a search index or alias was not restored")
	// ErrDenied means that the primary rejected the login, or that the user may not run restores.
	ErrDenied = errors.New("access denied")
)

// Mode says which differences a restore undoes. Each mode includes the ones before it.
type Mode string

const (
	// Missing creates keys that existed then and are missing now. The empty Mode means the same.
	Missing Mode = "missing"
	// Overwrite also resets keys whose value or expiry has changed.
	Overwrite Mode = "overwrite"
	// Exact also deletes keys that did not exist then.
	Exact Mode = "exact"
)

// Request says what to restore. Exactly one of At, AtSeq, AtShards and BeforeFlush must be set.
type Request struct {
	// At selects the state with every write acknowledged before it and none sent after it.
	At time.Time `json:"at,omitzero"`
	// AtSeq selects the state after this log entry. In a sharded cluster, shard 0 must have owned all slots then.
	AtSeq uint64 `json:"at_seq,omitempty"`
	// AtUnits, with AtSeq, also includes this many units of the next entry.
	AtUnits int `json:"at_units,omitempty"`
	// AtShards selects the state at these points. Other shards are taken at the time of the first entry after them.
	AtShards Points `json:"at_shards,omitempty"`
	// BeforeFlush selects the state just before the last FLUSHALL, or the last FLUSHDB of one of DBs. Flushes of
	// several shards in quick succession count as one.
	BeforeFlush bool `json:"before_flush,omitempty"`

	Match Patterns `json:"match,omitempty"` // a key must match one; none: all keys
	DBs   []int    `json:"dbs,omitempty"`   // none: all
	Mode  Mode     `json:"mode,omitempty"`
}

// Patterns are glob-style patterns as for KEYS. In JSON each is a string, or {"base64": "..."} unless it is UTF-8.
type Patterns []string

type binaryPattern struct {
	Base64 []byte `json:"base64"`
}

// MarshalJSON implements json.Marshaler.
func (ps Patterns) MarshalJSON() ([]byte, error) {
	list := make([]any, len(ps))
	for i, p := range ps {
		if list[i] = p; !utf8.ValidString(p) {
			list[i] = binaryPattern{[]byte(p)}
		}
	}
	return json.Marshal(list)
}

// UnmarshalJSON implements json.Unmarshaler.
func (ps *Patterns) UnmarshalJSON(text []byte) error {
	var list []json.RawMessage
	if err := json.Unmarshal(text, &list); err != nil {
		return err
	}
	*ps = nil
	for _, item := range list {
		var p string
		if json.Unmarshal(item, &p) != nil {
			var b binaryPattern
			if json.Unmarshal(item, &b) != nil {
				return errors.New(`a pattern must be a string or {"base64": "..."}`)
			}
			p = string(b.Base64)
		}
		*ps = append(*ps, p)
	}
	return nil
}

// Limits of a Request. The shard stores it.
const (
	maxPatterns     = 1024
	maxPatternBytes = 64 << 10 // of all patterns
	maxDBs          = 1024
)

// Check returns ErrRequest for a request that is invalid for any shard.
func (r Request) Check() error {
	points, size := 0, 0
	for _, set := range []bool{!r.At.IsZero(), r.AtSeq != 0, len(r.AtShards) > 0, r.BeforeFlush} {
		if set {
			points++
		}
	}
	for _, p := range r.Match {
		size += len(p)
	}
	var why string
	switch {
	case points != 1:
		why = "specify exactly one restore point: a time, a log entry, or the last flush"
	case r.AtUnits < 0, r.AtUnits > 0 && r.AtSeq == 0:
		why = "the number of units must be positive, and needs a log entry"
	case r.AtShards.problem() != "":
		why = r.AtShards.problem()
	case len(r.Match) > maxPatterns || size > maxPatternBytes:
		why = fmt.Sprintf("specify at most %d patterns, of at most %d bytes in total", maxPatterns, maxPatternBytes)
	case slices.Contains(r.Match, ""):
		why = "a pattern is empty; omit it to match all keys"
	case len(r.DBs) > maxDBs:
		why = fmt.Sprintf("specify at most %d databases", maxDBs)
	case len(r.DBs) > 0 && slices.Min(r.DBs) < 0:
		why = "databases are numbered from 0"
	case !slices.Contains([]Mode{"", Missing, Overwrite, Exact}, r.Mode):
		why = fmt.Sprintf("the mode must be %s, %s or %s, not %.40q", Missing, Overwrite, Exact, r.Mode)
	default:
		return nil
	}
	return fmt.Errorf("%w: %s", ErrRequest, why)
}

// StagingPrefix begins the name of the temporary key in which a very large value is built.
const StagingPrefix = command.StagingPrefix
