package keyring

import (
	"fmt"
	"strings"
)

// Peer is another node of the shard.
type Peer struct {
	ID        string
	MasterKey string // that it would wrap with; "": none
	Holds     uint32 // the newest generation
}

// State is what a primary with a master key knows.
type State struct {
	MasterKey string
	Held      Record
	// Floor is the generation that is written at least, since the log is or may be encrypted with it; 0: the log is plain.
	Floor uint32
	// Readable: the shard is at a level that has encrypted entries.
	Readable bool
	Peers    []Peer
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
	if !s.Readable && s.Floor == 0 {
		return Decision{Waits: "nodes of an older version may still come back, see level_held_by in INFO"}
	}
	d := Decision{Write: s.Held.Generation, Advance: s.Held.Wrapped.Key != s.MasterKey}
	wanted := d.Advance
	var waits []string
	for _, p := range s.Peers {
		if wanted && p.MasterKey != s.MasterKey {
			d.Advance = false
			waits = append(waits, fmt.Sprintf("%s does not have %s first in --encryption-key", p.ID, s.MasterKey))
		}
		// Who holds none of an encrypted log is still starting, and will get the newest.
		if starting := p.Holds == 0 && s.Floor > 0; p.Holds < s.Held.Generation && !starting {
			d.Write = min(d.Write, p.Holds)
			waits = append(waits, fmt.Sprintf("%s has not unwrapped data key %d", p.ID, s.Held.Generation))
		}
	}
	d.Write, d.Waits = max(d.Write, s.Floor), strings.Join(waits, "; ")
	return d
}
