package roster

import "slices"

// HasZone reports whether a machine was given a zone. The default is its name, which makes it a zone of its own.
func (m Machine) HasZone() bool { return m.AZ != m.Name }

func inZone(all []Machine, zone string) int {
	return len(filter(all, func(m Machine) bool { return m.AZ == zone }))
}

func preferNewZone(candidates, members []Machine) Machine {
	if m, ok := find(candidates, func(m Machine) bool { return inZone(members, m.AZ) == 0 }); ok {
		return m
	}
	return candidates[0]
}

// mostCrowded returns a voter of the zone that has the most. It prefers one whose disk was slow, and then the last,
// because the first is often the founder and etcd's leader.
func (s Survey) mostCrowded(voters []Machine) Machine {
	slow := filter(voters, func(m Machine) bool { return s.Statuses[m.ID].DiskWasSlow })
	found := voters[0]
	for _, m := range slices.Concat(voters, slow) {
		if inZone(voters, m.AZ) >= inZone(voters, found.AZ) {
			found = m
		}
	}
	return found
}

// spanZones plans for an etcd that has all its voters. It moves a vote if that adds a zone: it adds a learner, promotes
// it, and then removes the old voter, so that one machine can fail at every step. Each move adds a zone, so moves end.
func (s Survey) spanZones() Step {
	voters, learners := s.With(Voter), s.With(Learner)
	old, healthy := s.mostCrowded(voters), len(filter(voters, s.Healthy)) == len(voters)
	if len(voters) > Voters {
		// If one is down, it is the operator who decides whether that one goes instead.
		if healthy {
			return Step{RemoveMember, old}
		}
		return Step{}
	}
	addsZone := func(m Machine) bool {
		return inZone(voters, old.AZ) > 1 && inZone(voters, m.AZ) == 0 && !s.MovesAreOff()
	}
	if useless, ok := find(learners, func(m Machine) bool { return !addsZone(m) }); ok {
		return Step{RemoveMember, useless}
	}
	settled := func(m Machine) bool { return s.settled(m) && s.Statuses[m.ID].Version == s.Statuses[old.ID].Version }
	if s.Recovering || !healthy || len(filter(voters, settled)) < len(voters) {
		return Step{}
	}
	if ready, ok := find(filter(learners, settled), s.Healthy); ok {
		return Step{Promote, ready}
	}
	switch spare, ok := find(filter(s.With(Worker), settled), addsZone); {
	case !ok, slices.ContainsFunc(learners, s.Up):
		return Step{}
	case len(learners) > 0:
		return Step{RemoveMember, learners[0]}
	default:
		return Step{AddLearner, spare}
	}
}

// settled reports whether a machine is ready, is not being changed, and runs a version that moves votes. As etcd's
// leader, an earlier version would leave a fourth voter in place.
func (s Survey) settled(m Machine) bool {
	st := s.Statuses[m.ID]
	return !m.Removing && !m.Moving && st.Quorum && st.Problem == "" && st.View.Generation == s.Generation &&
		st.Settings != nil && st.Settings.Pending == "" && st.Settings.AutomaticMoves == MovesOn
}
