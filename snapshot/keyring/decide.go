package keyring

import (
	"fmt"
	"strings"
	"time"
)

// Peer is another node of the shard.
type Peer struct {
	ID        string `json:"id"`
	MasterKey string `json:"master_key,omitempty"` // that it would wrap with; "": none
	Holds     uint32 `json:"holds,omitempty"`      // the newest generation
	Failing   bool   `json:"failing,omitempty"`    // it cannot unwrap a newer one
	// OfflineUntil is how long it counts without a registration, see Roster. Zero: it is registered.
	OfflineUntil time.Time `json:"until,omitzero"`
}

func (p Peer) offline() bool { return !p.OfflineUntil.IsZero() }

func (p Peer) name() string {
	if p.offline() {
		return fmt.Sprintf("%s (offline, may rejoin until %s)", p.ID, p.OfflineUntil.Format(time.RFC3339))
	}
	return p.ID
}

// State is what a primary with a master key knows.
type State struct {
	MasterKey string
	Held      Record
	// Floor is the generation that is written at least, since the log is or may be encrypted with it; 0: the log is plain.
	Floor uint32
	Peers []Peer
}

// Decision is what the primary does.
type Decision struct {
	Write   uint32 // the generation to encrypt with; 0: none
	Advance bool   // make the next one
	Waits   string // why it does not do more, for people
}

// Decide begins encryption, takes a new data key into use and changes the master key, each when no node is left behind
// by it.
func Decide(s State) Decision {
	d := Decision{Write: s.Held.Generation, Advance: s.Held.Wrapped.Key != s.MasterKey}
	wanted := d.Advance
	var waits []string
	for _, p := range s.Peers {
		if p.offline() && p.MasterKey == s.MasterKey && p.Holds > 0 && !p.Failing {
			continue // it unwraps the new data key when it returns
		}
		if wanted && p.MasterKey != s.MasterKey {
			d.Advance = false
			waits = append(waits, fmt.Sprintf("%s does not have %s first in --encryption-key", p.name(), s.MasterKey))
		}
		// Who holds none of an encrypted log is still starting, and will get the newest.
		if starting := p.Holds == 0 && s.Floor > 0; p.Holds < s.Held.Generation && !starting {
			d.Write = min(d.Write, p.Holds)
			waits = append(waits, fmt.Sprintf("%s has not unwrapped data key %d", p.name(), s.Held.Generation))
		}
	}
	d.Write, d.Waits = max(d.Write, s.Floor), strings.Join(waits, "; ")
	return d
}
