package peer

import "github.com/redoubtdb/redoubt/server/home"

// Preflight asks a server whether it could work with a change. It changes nothing.
const Preflight Route[Proposal, Outlook] = "/v1/preflight"

// Proposal is a change that has not been made yet.
type Proposal struct {
	Next    *home.Secrets `json:"next,omitempty"`    // nil: the present revision
	Restart bool          `json:"restart,omitempty"` // even if the revision needs none
}

// Outlook says what a Proposal would restart on one machine.
type Outlook struct {
	Server bool `json:"server,omitempty"`
	Relay  bool `json:"relay,omitempty"`
	Nodes  bool `json:"nodes,omitempty"`
	// NoBucket is why the machine cannot read the bucket with the proposal, if it cannot do so at present either.
	NoBucket string `json:"no_bucket,omitempty"`
}
