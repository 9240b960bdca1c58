package roster

import (
	"fmt"
	"strings"
	"time"
)

// Status is what a running server reports about itself.
type Status struct {
	Version      string    `json:"version"`
	Started      time.Time `json:"started"`
	Certificates time.Time `json:"certificates"` // the earliest expiry
	View         View      `json:"view"`         // the last that it has read
	Quorum       bool      `json:"quorum"`       // View is current
	HasData      bool      `json:"has_data"`     // of an etcd member
	Serving      uint64    `json:"serving"`      // the ID of its etcd member, if that follows a leader
	Lost         uint64    `json:"lost"`         // the ID of its etcd member, if that has lost its data
	Clock        Clock     `json:"clock"`        // nil from earlier versions
	Left         bool      `json:"left"`         // it is being removed, and has stopped its nodes
	Problem      string    `json:"problem"`      // why it is not ready

	// DiskWasSlow is set for an hour after its etcd member had slow syncs.
	DiskWasSlow bool `json:"disk_was_slow,omitempty"`
	// Unvetted is set until the machine has checked that its data is not an old copy.
	Unvetted bool `json:"unvetted,omitempty"`
	// Settings is nil from earlier versions.
	Settings *Settings `json:"settings,omitempty"`
	// Rollout says why the next cluster is not being upgraded. Only etcd's leader reports it.
	Rollout string `json:"rollout,omitempty"`
}

// StoppingProblem is the Problem of a machine that shuts down.
const StoppingProblem = "stopping"

// Survey is a view together with the reports of the machines that have answered.
type Survey struct {
	View
	Statuses map[string]Status // by machine ID
}

// Up reports whether a machine has answered.
func (s Survey) Up(m Machine) bool {
	_, ok := s.Statuses[m.ID]
	return ok
}

// Phase returns a machine's status in lists: removing, down, waiting or ready.
func (s Survey) Phase(m Machine) string {
	switch {
	case m.Removing:
		return "removing"
	case !s.Up(m):
		return "down"
	case s.Statuses[m.ID].Problem != "":
		return "waiting"
	}
	return "ready"
}

// Healthy reports whether a machine's etcd member works, and is to stay.
func (s Survey) Healthy(m Machine) bool {
	e, ok := s.MemberOf(m)
	return ok && e.Started && !m.Removing && s.Statuses[m.ID].Serving == e.ID
}

func quorum(voters int) int { return voters/2 + 1 }

func names(all []Machine) (list []string) {
	for _, m := range all {
		list = append(list, m.Name)
	}
	return list
}

// otherVoters counts the healthy voters other than m, and names the unhealthy ones.
func (s Survey) otherVoters(m Machine) (healthy int, unhealthy string) {
	others := filter(s.With(Voter), func(o Machine) bool { return o.ID != m.ID })
	bad := filter(others, func(o Machine) bool { return !s.Healthy(o) })
	return len(others) - len(bad), strings.Join(names(bad), ", ")
}

// CheckJoin refuses a machine whose name or address is taken.
func (v View) CheckJoin(m Machine) error {
	for _, o := range v.Machines {
		switch {
		case o == m:
		case o.Removing && (o.Name == m.Name || o.RaftURL() == m.RaftURL()):
			return fmt.Errorf("server %s is still being removed", o.Name)
		case o.ID == m.ID:
			return Refusef("this machine began to join as %s at %s: repeat that command, or run `redoubt server remove %[1]s` on a server first", o.Name, o.Address)
		case o.Name == m.Name:
			return Refusef("a server named %s already exists, at %s: to replace it, run `redoubt server remove %[1]s` on another server first; otherwise choose another --name", o.Name, o.Address)
		case o.RaftURL() == m.RaftURL():
			return Refusef("server %s already has the address %s: to replace it, run `redoubt server remove %[1]s` on another server first", o.Name, o.Address)
		}
	}
	return nil
}

// CheckRestart refuses to take a voter down that the quorum needs. A sole voter has no other way to restart.
func (s Survey) CheckRestart(m Machine) error {
	voters := len(s.With(Voter))
	switch healthy, unhealthy := s.otherVoters(m); {
	case s.Role(m) != Voter, voters == 1, healthy >= quorum(voters):
		return nil
	case unhealthy != "":
		return Refusef("restarting %s would break etcd's quorum: first bring back or replace %s", m.Name, unhealthy)
	}
	return Refusef("restarting %s would break etcd's quorum, which needs both voters: join a third machine first", m.Name)
}

// CheckRemove refuses a removal after which the healthy voters would be no quorum.
func (s Survey) CheckRemove(m Machine) error {
	voters := len(s.With(Voter))
	switch healthy, unhealthy := s.otherVoters(m); {
	case s.Role(m) != Voter:
	case voters == 1:
		return Refusef("removing %s would break etcd's quorum, because it is the only voter: join machines until there are three", m.Name)
	case healthy < quorum(voters-1):
		return Refusef("removing %s would break etcd's quorum: first bring back or remove %s", m.Name, unhealthy)
	}
	return nil
}

// Redundancy describes an etcd that has a quorum.
func (s Survey) Redundancy() (redundant bool, summary string) {
	voters := len(s.With(Voter))
	waiting := names(filter(s.With(Voter), func(m Machine) bool { return s.Statuses[m.ID].Problem != "" }))
	running := filter(s.Machines, func(m Machine) bool { return s.Up(m) && !m.Removing })
	spare := names(filter(running, func(m Machine) bool { return s.Role(m) != Voter }))
	down := names(filter(s.With(Voter), func(m Machine) bool { return !s.Up(m) && !m.Removing }))
	switch _, unhealthy := s.otherVoters(Machine{}); {
	case voters == Voters && len(down) == 1 && len(spare) > 0:
		return false, fmt.Sprintf("Degraded: writes stop if another voter fails. Bring back %s, or run `redoubt server remove %[1]s` so that %s gets its vote.",
			down[0], strings.Join(spare, " or "))
	case unhealthy != "":
		return false, fmt.Sprintf("Degraded: writes stop if another voter fails. Bring back or replace %s.", unhealthy)
	case voters >= Voters && len(waiting) > 0:
		return false, fmt.Sprintf("Degraded: etcd has all its voters, but these servers are not ready: %s.", strings.Join(waiting, ", "))
	case voters >= Voters:
		return true, "Redundant: any one machine can fail."
	case len(running) >= Voters:
		return false, fmt.Sprintf("Not yet redundant: etcd has %d of %d voters. Enough machines are running, so it gets the rest once they have caught up.", voters, Voters)
	}
	return false, fmt.Sprintf("Not yet redundant: etcd has %d of %d voters. It gets the rest once %[2]d machines are running.", voters, Voters)
}

// QuorumIsGone reports whether so many voters have confirmed the loss of their data that the others can never form a
// quorum. It also names the machines that have not answered.
func (s Survey) QuorumIsGone() (certain bool, unreachable []string) {
	voters := s.With(Voter)
	possible := filter(voters, func(m Machine) bool { return !s.Up(m) || s.Statuses[m.ID].HasData })
	return len(possible) < quorum(len(voters)), names(filter(s.Machines, func(m Machine) bool { return !s.Up(m) }))
}

// CommonVersion returns the version of all machines, or "" if one differs or is not ready.
func (s Survey) CommonVersion() (version string) {
	for _, m := range s.Machines {
		st, up := s.Statuses[m.ID]
		if !up || st.Problem != "" || version != "" && st.Version != version {
			return ""
		}
		version = st.Version
	}
	return version
}
