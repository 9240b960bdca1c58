package migration

import (
	"fmt"

	"github.com/redoubtdb/redoubt/internal/slot"
)

// Stage is how far a requested move has come, over all its attempts. The values are stored.
type Stage string

// The stages, in order. A move ends as StageDone or StageAborted.
const (
	// StagePending: it has not begun, or is about to begin again.
	StagePending Stage = "pending"
	// StageCopying: the target copies the keys.
	StageCopying Stage = "copying"
	// StageCatchingUp: the target applies the writes since the copy, and then takes over.
	StageCatchingUp Stage = "catching-up"
	// StageMoved: the target serves the slots. The source has yet to delete its keys.
	StageMoved Stage = "moved"
	// StageDone: the source has deleted its keys.
	StageDone Stage = "done"
	// StageAborted: the source keeps the slots.
	StageAborted Stage = "aborted"
)

// Finished reports whether the move has ended.
func (s Stage) Finished() bool { return s == StageDone || s == StageAborted }

// Status is what the source reports of a request. Its JSON form is stored.
type Status struct {
	Stage    Stage  `json:"phase"`
	Reason   string `json:"reason,omitempty"` // why the last attempt failed
	Attempts int    `json:"attempts,omitempty"`
}

// Request asks a source to move slots.
type Request struct {
	ID             string
	Slots          slot.Set
	Source, Target int
	Cancelled      bool
	Status         Status
}

// MaxAttempts is how often a source tries a move that failovers, flushes or timeouts interrupt.
const MaxAttempts = 10

const reasonCancelled = "the move was cancelled"

// Report returns the status that the source should give a request of its own. s is committed.
func (s *State) Report(r *Request, v *View) Status {
	m := s.outgoing(r.ID)
	if m == nil {
		if why := s.refusal(r, v); why != "" && !r.Status.Stage.Finished() {
			return Status{StageAborted, why, r.Status.Attempts}
		}
		return r.Status
	}
	st, theirs := Status{StageCatchingUp, "", m.Number}, v.Peers[m.Target].Find(m)
	switch m.Phase {
	case Copying:
		if theirs == nil || theirs.Phase == Copying {
			st.Stage = StageCopying
		}
	case Released:
		if theirs != nil && theirs.acquired() {
			st.Stage = StageMoved
		}
	case Deleting:
		st.Stage = StageMoved
	case Deleted:
		st.Stage = StageDone
	case Aborted:
		st.Stage, st.Reason = StageAborted, m.Reason
		if m.Retry && m.Number < MaxAttempts && r.Status.Stage != StageAborted {
			st.Stage = StagePending
		}
	}
	return st
}

// refusal returns why a request that has no record will never begin, or "".
func (s *State) refusal(r *Request, v *View) string {
	switch {
	case r.Cancelled:
		return reasonCancelled
	case r.Target == s.Number || r.Slots.Empty():
		return "a move needs slots and two different shards"
	case v.Refusal != "":
		return v.Refusal
	case s.Comparing || s.busy(&r.Slots):
		return ""
	}
	if missing := r.Slots.Minus(*s.owned); !missing.Empty() {
		return fmt.Sprintf("shard %d does not own slots %s", s.Number, missing)
	}
	return ""
}

// outgoing returns the source's newest record for a request, or nil.
func (s *State) outgoing(id string) *Move {
	for i := len(s.Records) - 1; i >= 0; i-- {
		if m := &s.Records[i]; m.ID == id && m.Source == s.Number {
			return m
		}
	}
	return nil
}
