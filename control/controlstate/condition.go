package controlstate

import (
	"errors"
	"fmt"
	"slices"
)

// Condition is how an etcd relates to the copy in object storage.
type Condition string

// The conditions.
const (
	None       Condition = "none"       // there is no copy
	Current    Condition = "current"    // etcd has every change that the copy has
	Lost       Condition = "lost"       // etcd knows of no copy
	Outdated   Condition = "outdated"   // etcd was restored from a backup
	Superseded Condition = "superseded" // the copy was recovered into another etcd
	Foreign    Condition = "foreign"    // the copy is another installation's
	Recovering Condition = "recovering" // Restore has begun, and Finish has not completed
)

// ErrHalted matches the errors of all conditions in which a control plane must not act.
var ErrHalted = errors.New("the control plane is halted")

var haltReasons = map[Condition]string{
	Lost:       "the bucket has an installation that this etcd does not know. If etcd was lost, run `redoubt recover --all`; otherwise check --etcd and --store",
	Outdated:   "etcd is older than the state in the bucket, as after a restore from a backup. Run `redoubt recover --all`",
	Superseded: "the installation was recovered into another etcd. Use that one, or run `redoubt recover --all` if it is lost",
	Foreign:    "the state in the bucket belongs to another installation. Check --etcd and --store",
	Recovering: "a recovery is in progress. If it was interrupted, run `redoubt recover --all` again",
}

// Err is nil if a control plane may act, and otherwise says what to do.
func (c Condition) Err() error {
	if why, halted := haltReasons[c]; halted {
		return fmt.Errorf("%w: %s", ErrHalted, why)
	}
	return nil
}

// compare decides the condition. newest is nil if there is no copy.
func compare(m marker, newest *generation) Condition {
	switch {
	case newest != nil && m.exists() && m.Installation != newest.Installation:
		return Foreign
	case m.Recovery != nil:
		return Recovering
	case newest == nil:
		return None
	case !m.exists():
		return Lost
	case slices.Contains(m.IDs, newest.id()), newest.Generation+1 < m.Generation: // or the bucket has lost generations
		return Current
	case m.Owner != newest.Owner:
		return Superseded
	}
	return Outdated
}
