package restore

import (
	"strconv"
	"time"
	"unicode/utf8"
)

// Basis is everything that a plan depends on. Its JSON form is stored in the shard, and must stay readable.
type Basis struct {
	ID      string  `json:"id"`
	Request Request `json:"request"`

	// Seq and Units are the restore point: after entry Seq and the first Units units of the next one.
	Seq   uint64 `json:"seq"`
	Units int    `json:"units,omitempty"`
	// Time is the moment of the restore point.
	Time time.Time `json:"time"`

	// Position is the last entry that the plan takes into account. Keys written after it are skipped.
	Position uint64 `json:"position"`
	// Planned is when the plan was made, by the primary's clock.
	Planned time.Time `json:"planned"`
	// Checksum covers the plan's steps.
	Checksum string `json:"checksum"`

	// In a sharded cluster, Cut replaces Seq and Units, and Shards replaces Position.
	Cut    Points      `json:"cut,omitempty"`
	Shards []ShardPlan `json:"shards,omitempty"`
}

// ShardPlan is one shard's share of a plan.
type ShardPlan struct {
	Shard    int    `json:"shard"`
	Position uint64 `json:"position"`
	Steps    int    `json:"steps"`
}

// Sharded reports whether the plan was made for a sharded cluster.
func (b Basis) Sharded() bool { return len(b.Shards) > 0 }

// Positions is the plan's position in a sharded cluster.
func (b Basis) Positions() (ps Points) {
	for _, s := range b.Shards {
		ps = append(ps, Point{Shard: s.Shard, Seq: s.Position})
	}
	return ps
}

// Summary describes a plan.
type Summary struct {
	Basis     Basis `json:"basis"`
	Create    Keys  `json:"create"`
	Overwrite Keys  `json:"overwrite"`
	Delete    Keys  `json:"delete"`
	// ExpiredEarly are those of Create and Overwrite that a wrong clock has expired, or of which it has expired fields.
	ExpiredEarly Keys `json:"expired_early,omitzero"`
	// Indexes are the search indexes and aliases that the plan creates.
	Indexes []string `json:"indexes,omitempty"`

	// The plan leaves these keys as they are.
	Changed Keys `json:"changed"` // differ from then; need the mode Overwrite
	Added   Keys `json:"added"`   // did not exist then; need the mode Exact
	Expired Keys `json:"expired"` // existed then, with an expiry time that has passed

	// Bytes estimates by how much the plan grows the data; negative if it shrinks it.
	Bytes int64 `json:"bytes"`
	// Notes are warnings for the person who confirms the plan.
	Notes []string `json:"notes,omitempty"`
}

// Steps is the number of keys that the plan changes.
func (s Summary) Steps() int { return s.Create.Count + s.Overwrite.Count + s.Delete.Count }

// Empty reports whether the plan changes nothing.
func (s Summary) Empty() bool { return s.Steps() == 0 && len(s.Indexes) == 0 }

// Keys counts keys and names the first few.
type Keys struct {
	Count    int   `json:"count"`
	Examples []Key `json:"examples,omitempty"`
}

// Key names a key for people.
type Key struct {
	DB int `json:"db"`
	// Name is shortened if it is long, and quoted with Go's escapes unless it is plain printable text.
	Name string `json:"name"`
}

const (
	maxExamples = 10
	maxShown    = 200 // bytes of a name
)

func (k *Keys) add(db int, name []byte) {
	if k.Count++; len(k.Examples) < maxExamples {
		k.Examples = append(k.Examples, shown(db, name))
	}
}

func shown(db int, name []byte) Key {
	text := string(name[:min(len(name), maxShown)])
	if quoted := strconv.Quote(text); text == "" || len(quoted) != len(text)+2 || !utf8.ValidString(text) {
		text = quoted
	}
	if len(name) > maxShown {
		text += "..."
	}
	return Key{db, text}
}

// State says whether a restore is over.
type State string

// The states of a restore.
const (
	Unfinished State = "unfinished" // running or interrupted
	Finished   State = "finished"
	Cancelled  State = "cancelled"
)

// Status is what the shards have stored of a restore. The counts cover all processes that worked on it.
type Status struct {
	Basis Basis  `json:"basis"`
	State State  `json:"state"`
	User  string `json:"user"` // who began it
	Steps int    `json:"steps"`

	Created     int `json:"created"`
	Overwritten int `json:"overwritten"`
	Deleted     int `json:"deleted"`
	Skipped     int `json:"skipped"` // written after the plan's position
	Expired     int `json:"expired"` // their expiry time passed after the plan was made
	Denied      int `json:"denied"`  // the user's ACL rules do not allow the write
	// Unrecorded are the steps of shards that have ended their part, and have since been removed or had another restore.
	Unrecorded int `json:"unrecorded,omitempty"`
}

// Done is the number of finished steps.
func (s Status) Done() int {
	return s.Created + s.Overwritten + s.Deleted + s.Skipped + s.Expired + s.Denied + s.Unrecorded
}

// Result is the outcome of Plan.Apply.
type Result struct {
	Status
	// SkippedKeys and DeniedKeys are those that this call saw.
	SkippedKeys Keys `json:"skipped_keys"`
	DeniedKeys  Keys `json:"denied_keys"`
}

// Progress is told how far long work has come: a phrase such as "reading the log", and a count of total
// units of work, where a total of 0 is unknown. It is called often, one call at a time, and may be nil.
type Progress func(doing string, done, total int64)

func (p Progress) orNone() Progress {
	if p == nil {
		return func(string, int64, int64) {}
	}
	return p
}
