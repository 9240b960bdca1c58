package roster

import "slices"

const (
	// Voters is the number of voters in a complete installation.
	Voters = 3
	// MaxLearners leaves room for learners that never catch up.
	MaxLearners = 4
)

// Action is a kind of membership change.
type Action string

// The actions.
const (
	AddLearner   Action = "add learner"
	Promote      Action = "promote"
	RemoveMember Action = "remove member"
	Forget       Action = "forget" // revoke the machine's access and delete its record
)

// Step is one membership change. The zero value is none.
type Step struct {
	Action  Action
	Machine Machine
}

// Plan returns the next membership change. It never removes a voter for being down: only the operator knows whether
// that machine will return.
func Plan(s Survey) Step {
	for _, m := range s.Machines {
		e, isMember := s.MemberOf(m)
		gone := m.Removing && (!s.Up(m) || s.Statuses[m.ID].Left)
		switch {
		case gone && !isMember:
			return Step{Forget, m}
		case isMember && (gone || s.Statuses[m.ID].Lost == e.ID) && s.CheckRemove(m) == nil:
			return Step{RemoveMember, m}
		}
	}
	voters, learners := s.With(Voter), s.With(Learner)
	if len(voters) >= Voters {
		return s.spanZones()
	}
	// Two voters fail twice as often as one, so promotion starts only when it can reach three.
	if ready := filter(learners, s.Healthy); len(filter(voters, s.Healthy)) == len(voters) && len(voters)+len(ready) >= Voters {
		return Step{Promote, preferNewZone(ready, voters)}
	}
	candidates := filter(s.With(Worker), func(m Machine) bool {
		st := s.Statuses[m.ID]
		return !m.Removing && !m.Moving && st.Quorum && st.View.Generation == s.Generation
	})
	if len(candidates) == 0 {
		return Step{}
	}
	if dead, ok := find(learners, func(m Machine) bool { return !s.Up(m) }); ok {
		return Step{RemoveMember, dead}
	}
	if len(learners) < MaxLearners {
		return Step{AddLearner, preferNewZone(candidates, slices.Concat(voters, learners))}
	}
	return Step{}
}

// Duty is what a machine does about its own etcd member.
type Duty string

// The duties.
const (
	Idle       Duty = "idle"        // run no member
	Resume     Duty = "resume"      // run the member on its data
	Join       Duty = "join"        // start a new learner
	Discard    Duty = "discard"     // set the data aside, whose member was removed
	ReportLoss Duty = "report loss" // have the member replaced: without its data, it could vote twice in a term
)

// DutyOf decides for machine m, whose data, if it has any, belongs to memberID. current is the result of a Read that
// began after that member was added, or nil if the Read has failed.
func DutyOf(m Machine, hasData bool, memberID uint64, current *View) Duty {
	if current == nil {
		if hasData {
			return Resume
		}
		return Idle
	}
	switch e, isMember := current.MemberOf(m); {
	case hasData && isMember && e.ID == memberID:
		return Resume
	case hasData:
		return Discard
	case !isMember:
		return Idle
	case e.Learner && !e.Started:
		return Join
	}
	return ReportLoss
}
