package keyspace

// StepOutcome is what a live restore has done with one key.
type StepOutcome uint8

// The outcomes. Their numbers are stored.
const (
	StepCreated StepOutcome = iota
	StepOverwritten
	StepDeleted
	StepSkipped // the key was written after the plan was made
	StepExpired // the expiry time of the value has passed
	StepDenied  // by the user's ACL rules
	stepOutcomes
)

// Restore is the shard's last live restore. It is shard state. Its JSON form is stored.
type Restore struct {
	ID    string `json:"id"`
	User  string `json:"user"` // who began it
	Plan  []byte `json:"plan"` // opaque to nodes: what a client needs to resume
	Steps int    `json:"steps"`
	RestoreProgress
}

// RestoreProgress is the part of a Restore that changes, in the same unit as the keys. Its JSON form is stored.
type RestoreProgress struct {
	Counts    [stepOutcomes]int `json:"counts"` // of finished steps, by outcome
	Cancelled bool              `json:"cancelled,omitempty"`
}

// Done is the number of finished steps, and so the index of the next one.
func (p RestoreProgress) Done() (steps int) {
	for _, n := range p.Counts {
		steps += n
	}
	return steps
}

// Unfinished reports whether the restore can continue. r may be nil.
func (r *Restore) Unfinished() bool { return r != nil && !r.Cancelled && r.Done() < r.Steps }

// Restore is nil if the shard has never had one.
func (ks *Keyspace) Restore() *Restore { return ks.shard.restore }

// SetRestore replaces the last restore.
func (ks *Keyspace) SetRestore(r *Restore) { ks.shard.restore = r }
