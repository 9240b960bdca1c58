package engine

import (
	"time"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/node/flow"
	"github.com/redoubtdb/redoubt/wal"
)

// ErrStandby is the reply to a write on the leader of a standby shard.
const ErrStandby command.Error = "READONLY You can't write against a standby cluster. Send writes to the primary region."

// Standby is the Term of a standby shard's leader. The engine serves clients as a primary does, but only Apply changes
// its data: it refuses writes, and expires and evicts nothing.
type Standby struct {
	AppliedSeq       func() uint64 // Engine.AppliedSeq
	Epoch, EpochBase int64
	Lease            interface{ Valid() bool }
	End              func(why error) // ends the term
}

// unknownEpoch stands for the term before a standby's, which is not in the log. No subscriber continues from it.
const unknownEpoch = -1

// Valid implements Term.
func (s *Standby) Valid() bool { return s.Lease.Valid() }

// Admit implements Term.
func (s *Standby) Admit(int64) error { return ErrStandby }

// Add implements Term.
func (s *Standby) Add(*wal.Unit) (uint64, error) { return 0, ErrStandby }

// Cork implements Term.
func (s *Standby) Cork(bool) {}

// EndEntry implements Term.
func (s *Standby) EndEntry() {}

// Abort implements Term.
func (s *Standby) Abort(why error) { s.End(why) }

// Committed implements Term: everything that is applied.
func (s *Standby) Committed() uint64 { return s.AppliedSeq() }

// Stalled implements Term.
func (s *Standby) Stalled() bool { return false }

// QueueState implements Term.
func (s *Standby) QueueState() flow.State { return flow.WideOpen }

// HeadState implements Term.
func (s *Standby) HeadState(time.Time) flow.State { return flow.WideOpen }

// readOnly reports whether the term is a Standby. t may be nil.
func (t *term) readOnly() bool { return t != nil && t.standby }

// logs reports whether the term writes the log. t may be nil.
func (t *term) logs() bool { return t != nil && !t.standby }
