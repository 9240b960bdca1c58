package migration

import (
	"fmt"

	"github.com/redoubtdb/redoubt/internal/slot"
)

// Phase is how far one shard has come in a move. The package comment gives their order. The values are stored.
type Phase string

// The phases. Copying is the first one of both shards.
const (
	Copying Phase = "copying"

	Fenced   Phase = "fenced"
	Released Phase = "released"
	Deleting Phase = "deleting"
	Deleted  Phase = "deleted"
	Aborted  Phase = "aborted"

	Following Phase = "following"
	CaughtUp  Phase = "caught-up"
	Ready     Phase = "ready"
	Acquired  Phase = "acquired"
	Settled   Phase = "settled"
	Dropped   Phase = "dropped"
)

// Position is a place in the source's log. It converts to and from wal.Position.
type Position struct {
	Seq   uint64 `json:"seq"`
	Epoch int64  `json:"epoch"`
	Chain uint64 `json:"chain"`
}

// Attempt identifies one try at a move by the source's state in which it began. No two are equal,
// even after a recovery.
type Attempt struct {
	Base    int64  `json:"base,omitempty"`
	Version uint64 `json:"version"`
}

// Move is one shard's record of an attempt to move slots. Its JSON form is stored.
type Move struct {
	ID         string   `json:"id"` // of the request
	Attempt    Attempt  `json:"attempt"`
	Number     int      `json:"number"` // of the attempt, from 1
	Slots      slot.Set `json:"slots"`
	Source     int      `json:"source"`
	Target     int      `json:"target"`
	Generation uint32   `json:"generation"` // that the slots have at the target
	From       uint64   `json:"from"`       // the target reads the source's log only after this entry

	Phase Phase  `json:"phase"`
	Since uint64 `json:"since"` // version of the state in which the phase began

	// Position is the last source entry that the target's keys include, from Following on.
	Position Position `json:"position,omitzero"`
	// FencedIn is the source's epoch in which it logged the fence.
	FencedIn int64 `json:"fenced_in,omitempty"`
	// Digest describes the numbers of keys in the slots at the fence.
	Digest     string     `json:"digest,omitempty"`
	Comparison Comparison `json:"comparison,omitzero"`

	Failure
	// Reclaimed: the source had released the slots, and has taken them back.
	Reclaimed bool `json:"reclaimed,omitempty"`
}

// Failure is why a move was Aborted or Dropped.
type Failure struct {
	Reason   string `json:"reason,omitempty"`
	Retry    bool   `json:"retry,omitempty"`    // another attempt may succeed
	Mismatch bool   `json:"mismatch,omitempty"` // the copy differed from the source
}

// retry returns a failure after which another attempt may succeed.
func retry(format string, args ...any) Failure {
	return Failure{Reason: fmt.Sprintf(format, args...), Retry: true}
}

// Is reports whether two records are of the same attempt.
func (m *Move) Is(other *Move) bool {
	return m.Attempt == other.Attempt && m.Source == other.Source && m.ID == other.ID
}

// Undecided reports whether the shard knows of no outcome yet.
func (m *Move) Undecided() bool {
	switch m.Phase {
	case Copying, Fenced, Following, CaughtUp, Ready:
		return true
	}
	return false
}

func (m *Move) acquired() bool { return m.Phase == Acquired || m.Phase == Settled }

func (m *Move) claim() slot.Claim {
	return slot.Claim{Slots: m.Slots, Shard: m.Target, Generation: m.Generation}
}
