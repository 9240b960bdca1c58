package rolemove

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/control/health/condition"
)

// EtcdLeader is the leadership of etcd. [DecideLeader] moves it, and [SlowerDisk] orders the successors.
const EtcdLeader Role = "etcd-leader"

// OfEtcdLeader returns the facts of etcd's leadership, from the reports of the leader and of the voters that could follow it.
func OfEtcdLeader(leader Report, others []Report) Facts {
	return Facts{Role: EtcdLeader, Compare: SlowerDisk, Holder: leader, Others: others}
}

// maxSyncsAge is a little more than the time between two measurements.
const maxSyncsAge = 4 * time.Second

// SlowDisk reports whether the machine's disk is slow enough to be worth a comparison.
func (r Report) SlowDisk() bool {
	return r.Syncs.Sustained(r.rounds()) >= condition.SlowSync
}

// rounds returns how many slow measurements make a slow disk. Once etcd's requests time out, that replaces one of them,
// and a handover has no writes to interrupt. A single long fsync is never enough, as it counts in only one.
func (r Report) rounds() int {
	if r.EtcdStalled {
		return condition.SlowSyncRounds - 1
	}
	return condition.SlowSyncRounds
}

// measures reports whether a member's measurements are current. One whose disk hangs, or that is cut off, finishes no
// fsync, and so keeps its last good ones.
func (r Report) measures(rounds int) bool {
	return r.EtcdHasLeader && r.SyncsAge <= maxSyncsAge && len(r.Syncs) >= rounds
}

// SlowerDisk is the Comparison of two etcd members' disks, with the thresholds of the condition DiskSlow.
func SlowerDisk(machine, other Report) string {
	rounds := machine.rounds()
	if !other.measures(rounds) || !machine.Syncs.SlowerThan(other.Syncs, rounds) {
		return ""
	}
	return compareDisks(machine, other)
}

func compareDisks(machine, other Report) string {
	return fmt.Sprintf("an fsync takes %v on %s, compared with %v on %s",
		machine.Syncs.Sustained(machine.rounds()).Round(time.Millisecond), machine.Machine, other.Syncs.Sustained(1).Round(time.Microsecond), other.Machine)
}

// DecideLeader returns the move of etcd's leadership that is due, which is one that more than halves the time of a
// commit. The leader's best recent measurement is compared with the others' worst, so a shared stall moves nothing.
func DecideLeader(f Facts) Decision {
	if !f.Holder.SlowDisk() || !f.mayMove() {
		return Decision{}
	}

	rounds := f.Holder.rounds()
	now := f.Holder.Syncs.Sustained(rounds)
	// Of two equal successors, the one with the faster disk gains more from a later repair.
	f.Others = slices.SortedStableFunc(slices.Values(f.Others), func(a, b Report) int {
		return cmp.Compare(a.Syncs.Worst(rounds), b.Syncs.Worst(rounds))
	})
	for _, next := range f.Successors() {
		then, known := f.commitTime(next, rounds)
		if known && 2*then < now {
			return Decision{Move{f.Role, f.Holder.Machine, next.Machine}, compareDisks(f.Holder, next)}
		}
	}
	return Decision{}
}

// commitTime returns how long a write would wait under another leader, without the help of the present one. That is
// the slower of its own disk and of the followers that complete its majority.
func (f Facts) commitTime(leader Report, rounds int) (_ time.Duration, known bool) {
	if leader.Stopping || leader.Forwarded || !leader.measures(rounds) {
		return 0, false
	}

	var followers []time.Duration
	for _, r := range f.Others {
		// A member that is cut off from only the present leader has been idle. It would follow the next.
		works := r.measures(rounds) || r.Forwarded && len(r.Syncs) >= rounds
		linked := !slices.Contains(r.Unreached, leader.Machine) && !slices.Contains(leader.Unreached, r.Machine)
		if r.Machine != leader.Machine && works && linked && !r.Stopping {
			followers = append(followers, r.Syncs.Worst(rounds))
		}
	}
	slices.Sort(followers)

	needed := (len(f.Others) + 1) / 2
	if len(followers) < needed {
		return 0, false
	}
	return max(leader.Syncs.Worst(rounds), followers[needed-1]), true
}
