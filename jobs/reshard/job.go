package reshard

import (
	"errors"
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/internal/slot"
)

// MaxShards is the largest number of shards that a cluster may have.
const MaxShards = 500

// Errors that callers can act on.
var (
	ErrRefused    = errors.New("cannot reshard")
	ErrUnfinished = errors.New("an earlier resharding is unfinished")
	ErrNone       = errors.New("there is no unfinished resharding")
	ErrTakenOver  = errors.New("another process has taken over the resharding")
)

func refuse(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrRefused, fmt.Sprintf(format, args...))
}

// Measure is what a rebalancing evens out.
type Measure string

// The measures.
const (
	Memory Measure = "memory"
	Load   Measure = "load"
)

// Goal is the wanted state. Rebalance excludes the other fields.
type Goal struct {
	Shards    int     `json:"shards,omitempty"`
	Rebalance Measure `json:"rebalance,omitempty"`
	// Drain replaces the shards that live in a draining etcd cluster. Without Shards, their number stays.
	Drain bool `json:"drain,omitempty"`
}

// Check reports an invalid goal.
func (g Goal) Check() error {
	switch {
	case g == Goal{Drain: true}:
	case g.Rebalance == "" && (g.Shards < 1 || g.Shards > MaxShards):
		return fmt.Errorf("the number of shards must be between 1 and %d, not %d", MaxShards, g.Shards)
	case g.Rebalance != "" && (g.Shards != 0 || g.Drain):
		return errors.New("a resharding either changes the number of shards or rebalances them")
	case g.Rebalance != "" && g.Rebalance != Memory && g.Rebalance != Load:
		return fmt.Errorf("shards can be rebalanced by %s or by %s, not by %q", Memory, Load, g.Rebalance)
	}
	return nil
}

// State is the stage of a job.
type State string

// The states. A job that is only planned has none.
const (
	Running    State = "running" // or interrupted
	Cancelling State = "cancelling"
	Done       State = "done"
	Cancelled  State = "cancelled"
)

// Job is a plan and its state. Its JSON form is stored in etcd and printed by `redoubt reshard --json`.
type Job struct {
	Goal   Goal     `json:"goal"`
	Add    []int    `json:"add,omitempty"`
	Remove []int    `json:"remove,omitempty"`
	Moves  []Move   `json:"moves,omitempty"`
	Shards []Change `json:"shards"`

	State   State     `json:"state,omitempty"`
	Started time.Time `json:"started,omitzero"`
	// BytesPerSecond limits all moves together. 0 is no limit.
	BytesPerSecond int64 `json:"bytes_per_second,omitempty"`
	// Prepares says that the added shards are created for this job. Those that never join are recorded as removed.
	Prepares bool `json:"prepares,omitempty"`
	// Coordinator identifies the latest claim.
	Coordinator string `json:"coordinator,omitempty"`
}

// Empty reports whether the job changes nothing.
func (j *Job) Empty() bool { return len(j.Add)+len(j.Remove)+len(j.Moves) == 0 }

// Unfinished reports whether there is a job that has begun and not ended.
func (j *Job) Unfinished() bool { return j != nil && (j.State == Running || j.State == Cancelling) }

// Total returns the number of slots and bytes that the job moves.
func (j *Job) Total() (slots int, bytes int64) {
	for _, m := range j.Moves {
		slots, bytes = slots+m.Slots.Len(), bytes+m.Bytes
	}
	return slots, bytes
}

// Move is a set of slots that changes its owner at one instant.
type Move struct {
	Slots  slot.Set `json:"slots"`
	Source int      `json:"source"`
	Target int      `json:"target"`
	Bytes  int64    `json:"bytes"` // of memory, when the job was planned
}

// Change is a shard's share before and after a job.
type Change struct {
	Shard  int   `json:"shard"`
	Before Share `json:"before"`
	After  Share `json:"after"`
}

// Share is the size of a set of slots.
type Share struct {
	Slots int   `json:"slots"`
	Bytes int64 `json:"bytes"`
	Load  int64 `json:"load,omitempty"` // in the unit of Cluster.Load
}
