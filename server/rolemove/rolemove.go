// Package rolemove decides when a machine that runs, but is unfit for a role, hands that role over.
//
// [Decide] is a pure function of the machines' reports, which travel over the peer API and so need no write to etcd.
// Its result is carried out by a planned handover, so a wrong decision costs a short pause, but never data.
//
// All roles share these rules:
//
//   - The holder is compared with its peers, never with a constant alone. If all are bad, nothing moves.
//   - Two other machines must each be clearly better. For a primary, [DecidePrimary] has them compare it with a replica.
//   - A dead machine is no witness, so one is enough when only two machines are left. A silent machine is not dead
//     while another reaches it, or while its lease in etcd lasts.
//   - A role moves at most twice an hour, and waits longer after a move that has failed or has not helped.
//   - A machine that has given a role up is the last choice for it during the next hour.
//   - Nothing moves during a hold, or if any machine has automatic moves turned off.
//
// A new kind of role needs its measurements in [Report], a [Comparison], and a caller that knows its holds.
package rolemove

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/control/health"
)

const (
	// Memory is how long an attempt counts.
	Memory    = time.Hour
	maxMoves  = 2 // within Memory
	witnesses = 2

	// The pauses after an attempt. afterFailure doubles with each failure.
	afterMove     = 30 * time.Second
	afterVainMove = 10 * time.Minute
	afterFailure  = 5 * time.Second
	maxDoublings  = 8
)

// Role names something that one machine does at a time. Moves are counted for each name.
type Role string

// Report is what a machine says about itself. It has ages instead of times, because clocks may be wrong.
type Report struct {
	Machine  string    `json:"machine"` // its name
	MovesOff bool      `json:"moves_off,omitempty"`
	Stopping bool      `json:"stopping,omitempty"`
	Attempts []Attempt `json:"attempts,omitempty"` // those that it has made

	EtcdHasLeader bool          `json:"etcd_has_leader,omitempty"`
	EtcdStalled   bool          `json:"etcd_stalled,omitempty"` // its last read from etcd has failed
	Syncs         health.Syncs  `json:"syncs_ns,omitempty"`
	SyncsAge      time.Duration `json:"syncs_age_ns"` // of the latest measurement

	// Unreached names the voters that have not answered it for some time.
	Unreached []string `json:"unreached,omitempty"`
	// LostBucket is set once it alone has lacked the bucket for UnfitAfter.
	LostBucket bool `json:"lost_bucket,omitempty"`
	// The machine that asks sets these two. A forwarded report has come through a third machine.
	Forwarded bool `json:"-"`
	Dead      bool `json:"-"`

	// Withdrawn is the evidence for which its control plane neither leads nor runs jobs, if others can.
	Withdrawn string `json:"withdrawn,omitempty"`
	Paths            // only in the answer to a trial
}

// Move is a handover between two machines.
type Move struct {
	Role Role   `json:"role"`
	From string `json:"from"`
	To   string `json:"to"`
}

// Attempt is an earlier move.
type Attempt struct {
	Move
	Failed bool          `json:"failed,omitempty"`
	Age    time.Duration `json:"age_ns"`
}

// Comparison returns the evidence that a machine is unfit for a role and that another is clearly better, or "".
type Comparison func(machine, other Report) string

// Facts describe one role.
type Facts struct {
	Role    Role
	Compare Comparison
	Holder  Report
	Others  []Report // of the machines that could take the role, and have answered
	Held    bool     // another operation forbids a move
}

// Decision is a move with the evidence for it. The zero value is none.
type Decision struct {
	Move
	Evidence string
}

// Decide returns the move that is due.
func Decide(f Facts) Decision {
	if !f.Unfit() || !f.mayMove() {
		return Decision{}
	}
	best := f.better()[0]
	return Decision{Move{f.Role, f.Holder.Machine, best.Machine}, f.Compare(f.Holder, best)}
}

func (f Facts) mayMove() bool { return !f.Held && f.limit() == "" && !f.movesOff() }

func (f Facts) movesOff() bool {
	return slices.ContainsFunc(f.reports(), func(r Report) bool { return r.MovesOff })
}

// Successors returns the other machines, best first, for any handover. It omits none: an unfit holder beats no holder.
func (f Facts) Successors() []Report {
	attempts := f.attempts()
	rank := func(r Report) int {
		switch {
		case slices.ContainsFunc(f.reports(), func(other Report) bool { return f.Compare(r, other) != "" }):
			return 3
		case slices.ContainsFunc(attempts, func(a Attempt) bool { return a.Failed && a.To == r.Machine && a == attempts[0] }):
			return 2
		case slices.ContainsFunc(attempts, func(a Attempt) bool { return a.From == r.Machine }):
			return 1
		}
		return 0
	}
	return slices.SortedStableFunc(slices.Values(f.Others), func(a, b Report) int { return rank(a) - rank(b) })
}

func (f Facts) reports() []Report { return append([]Report{f.Holder}, f.Others...) }

// attempts returns those that count for the role, newest first.
func (f Facts) attempts() (all []Attempt) {
	for _, r := range f.reports() {
		all = append(all, r.Attempts...)
	}
	slices.SortFunc(all, func(a, b Attempt) int { return cmp.Compare(a.Age, b.Age) })
	return slices.DeleteFunc(all, func(a Attempt) bool { return a.Role != f.Role || a.Age >= Memory })
}

// limit returns how earlier attempts forbid a move, or "".
func (f Facts) limit() string {
	all := f.attempts()
	moves := slices.DeleteFunc(slices.Clone(all), func(a Attempt) bool { return a.Failed })
	why, pause := "the role has just moved", afterMove
	switch {
	case len(all) == 0:
		return ""
	case all[0].Failed:
		why, pause = "the last handover has failed", afterFailure<<min(len(all)-len(moves)-1, maxDoublings)
	case all[0].To == f.Holder.Machine: // the fault has followed the role, so the role's load may be its cause
		why, pause = "the role moved to this machine only recently", afterVainMove
	}
	left := pause - all[0].Age
	if len(moves) >= maxMoves {
		why, left = "the role has moved twice in the last hour", max(left, Memory-moves[maxMoves-1].Age)
	}
	if left <= 0 {
		return ""
	}
	return fmt.Sprintf("%s (the next move is possible within %.0f min)", why, math.Ceil(left.Minutes()))
}

// Among returns the facts of a role from the reports of all machines.
func Among(reports []Report, role Role, holder string, compare Comparison) Facts {
	f := Facts{Role: role, Compare: compare, Holder: Report{Machine: holder}}
	for _, r := range reports {
		if r.Machine == holder {
			f.Holder = r
		} else {
			f.Others = append(f.Others, r)
		}
	}
	return f
}

// Unfit reports whether two machines are clearly better than the holder, whether or not a move is allowed. One is
// enough if all others are dead, or have been without the bucket since long before.
func (f Facts) Unfit() bool {
	able := slices.DeleteFunc(slices.Clone(f.Others), func(r Report) bool { return r.Dead || r.LostBucket && r.Bucket == Fails })
	if len(able) == 1 && len(f.Others) > 1 {
		return len(f.better()) > 0
	}
	return len(f.better()) >= witnesses
}

func (f Facts) better() []Report {
	return slices.DeleteFunc(f.Successors(), func(r Report) bool { return r.Stopping || f.Compare(f.Holder, r) == "" })
}
