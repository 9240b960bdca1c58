package resume

import (
	"time"

	"github.com/redoubtdb/redoubt/internal/broken"
)

// Offsets is a point between two commands, in bytes since the connection got its identity.
type Offsets struct {
	In  uint64 `json:"in"`  // requests
	Out uint64 `json:"out"` // replies
}

// Request asks a primary to continue a connection.
type Request struct {
	Token []byte  `json:"token"` // in force at At
	At    Offsets `json:"at"`    // the last confirmation
	// Sent is the end of the requests that may have reached a primary.
	Sent uint64 `json:"sent"`
	// Waited is how long the first unconfirmed request has waited.
	Waited time.Duration `json:"waited,omitempty"`
}

// Evidence is what a primary's log says about a connection.
type Evidence struct {
	Found bool    // it has a record
	From  uint64  // the record holds the replies from this offset to End.Out
	End   Offsets // after the connection's last write

	MayHaveExpired bool // a record that was written after the token could have been dropped
	Recovered      bool // the log may have lost entries since the token was issued
}

// Plan is where a connection continues.
type Plan struct {
	Offsets
	// Replay: the stored replies up to Out are sent first, and the record's session state applies.
	Replay bool
}

// Decide returns where a connection continues whose last confirmation was at, or why it must be closed. The
// connection's old link must be unable to execute anything more.
func Decide(at Offsets, e Evidence) (Plan, Reason) {
	switch {
	case e.Recovered && !broken.Is(broken.RecoveryIgnored):
		return Plan{}, Recovered
	case !e.Found && e.MayHaveExpired && !broken.Is(broken.ExpiryIgnored):
		return Plan{}, Expired
	case !e.Found || e.End.In <= at.In:
		return Plan{Offsets: at}, ""
	case e.From <= at.Out && at.Out <= e.End.Out:
		return Plan{Offsets: e.End, Replay: true}, ""
	case broken.Is(broken.ReplyGapIgnored):
		return Plan{Offsets: at}, ""
	}
	return Plan{}, TooLarge
}
