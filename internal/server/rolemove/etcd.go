package rolemove

import (
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/internal/telemetry/condition"
)

// EtcdLeader is the leadership of etcd. Its comparison is [SlowerDisk]. Two faster voters are also what makes a move
// useful: they are a quorum, which commits without the slow disk.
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

// SlowerDisk is the Comparison of two etcd members' disks, with the thresholds of the condition DiskSlow.
func SlowerDisk(machine, other Report) string {
	rounds := machine.rounds()
	// A member whose disk hangs, or that is cut off, finishes no fsync, and so keeps its last good measurements.
	works := other.EtcdHasLeader && other.SyncsAge <= maxSyncsAge && len(other.Syncs) >= rounds
	if !works || !machine.Syncs.SlowerThan(other.Syncs, rounds) {
		return ""
	}
	return fmt.Sprintf("an fsync takes %v on %s, compared with %v on %s",
		machine.Syncs.Sustained(rounds).Round(time.Millisecond), machine.Machine, other.Syncs.Sustained(1).Round(time.Microsecond), other.Machine)
}
