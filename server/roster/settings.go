package roster

import "time"

// Settings is what a server reports about the installation's shared settings and secrets.
type Settings struct {
	Revision int  `json:"revision"`          // that it has saved
	Restart  bool `json:"restart,omitempty"` // it needs one to use that revision
	// NodesSince is when the settings of its nodes last changed, on its clock. Earlier nodes need a restart.
	NodesSince time.Time `json:"nodes_since"`
	Pending    string    `json:"pending,omitempty"` // what the operator has yet to do
	// AutomaticMoves is MovesOn or MovesOff.
	AutomaticMoves string `json:"automatic_moves,omitempty"`
	// Preflight is always set. Without it, a command of 880de4ed would skip the checks before a change.
	Preflight bool `json:"preflight,omitempty"`
	// Notifies is set by 880de4ed and later releases, which can send notifications to a webhook.
	Notifies bool `json:"notifies,omitempty"`
}

// The values of the setting that covers every automatic move of a role between running machines.
const (
	MovesOn  = "on"
	MovesOff = "off"
)

// MovesAreOff reports whether any machine has automatic moves turned off.
func (s Survey) MovesAreOff() bool {
	for _, status := range s.Statuses {
		if status.Settings != nil && status.Settings.AutomaticMoves == MovesOff {
			return true
		}
	}
	return false
}

// NewestSettings returns the highest revision that a machine has reported, and one that has it.
func (s Survey) NewestSettings() (holder Machine, revision int) {
	for _, m := range s.Machines {
		if settings := s.Statuses[m.ID].Settings; settings != nil && settings.Revision > revision {
			holder, revision = m, settings.Revision
		}
	}
	return holder, revision
}
