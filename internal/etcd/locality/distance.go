package locality

import (
	"slices"
	"time"
)

// Distance is a node's round-trip time to etcd's leader. The zero value means unknown.
type Distance struct {
	Leader uint64 // ID of the member that was measured
	RTT    time.Duration
}

// minGain is the smallest difference that counts. Zones are at least this far apart, and the machines of one zone are not.
const minGain = 400 * time.Microsecond

// Known reports whether d is a measurement.
func (d Distance) Known() bool { return d.Leader != 0 }

// Nearer reports whether d is clearly shorter than other: by minGain and by a third. Distances to different members
// cannot be compared.
func (d Distance) Nearer(other Distance) bool {
	return d.Known() && d.Leader == other.Leader && other.RTT-d.RTT >= max(minGain, other.RTT/3)
}

const (
	// MinSamples is how many round trips to a member make a distance.
	MinSamples = 8
	// window is how many are kept: those of an hour. Their minimum counts, because load only ever adds to a round
	// trip. A restore or an import can add more than minGain to every round trip for minutes.
	window = 1800
	// maxMisses is how many probes in a row may miss the leader before the distance is unknown.
	maxMisses = 2
	// minChange is the smallest change of a distance that is reported, if it is also a fifth of the distance.
	minChange = 100 * time.Microsecond
)

// Meter turns probes of etcd's members into a distance. It measures all members, so the distance to a new leader is
// known at once. The zero value is ready.
type Meter struct {
	samples  map[uint64][]time.Duration // by member, oldest first
	misses   int
	reported Distance
}

// Add takes the round-trip times of the members that answered a probe, and the leader's ID, which is 0 if it did
// not answer. The result ignores small changes, since each change costs a write to etcd.
func (m *Meter) Add(leader uint64, rtts map[uint64]time.Duration) Distance {
	if m.samples == nil {
		m.samples = map[uint64][]time.Duration{}
	}
	for member, rtt := range rtts {
		s := append(m.samples[member], rtt)
		m.samples[member] = s[max(0, len(s)-window):]
	}
	if leader == 0 {
		if m.misses++; m.misses > maxMisses {
			m.reported = Distance{}
		}
		return m.reported
	}
	m.misses = 0
	if len(m.samples[leader]) < MinSamples {
		m.reported = Distance{}
		return m.reported
	}
	rtt := slices.Min(m.samples[leader])
	if leader != m.reported.Leader || (rtt-m.reported.RTT).Abs() >= max(minChange, m.reported.RTT/5) {
		m.reported = Distance{leader, rtt}
	}
	return m.reported
}
