package timekeeper

import (
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/sys/wallclock"
	"github.com/redoubtdb/redoubt/node/engine"
)

// ballot is the result of a vote.
type ballot struct {
	verdict  wallclock.Verdict
	skew     wallclock.Skew
	readings []wallclock.Reading
}

// correction decides what a node adds to its wall clock from now on, given what it has added so far.
func (b ballot) correction(current time.Duration, primary bool) time.Duration {
	switch agreed := -b.skew.By; {
	case b.verdict == wallclock.Unchecked:
		return current
	case b.verdict.Believed() && b.refutesStep(current):
		return current // a step within the tolerance would still cut a lock short
	case b.verdict.Believed():
		return 0
	case (agreed - current).Abs() <= wallclock.Tolerance:
		return current // it is continuous, and more exact than a reading
	case agreed > current && primary:
		return current // it has set expiries by this time, and they would all end early
	default:
		return agreed
	}
}

// refutesStep reports whether every witness shows the corrected time, and none the wall clock's.
func (b ballot) refutesStep(correction time.Duration) bool {
	return len(b.readings) > 0 && !slices.ContainsFunc(b.readings, func(r wallclock.Reading) bool {
		fromCorrected := r.From(wallclock.Offset{Min: correction, Max: correction})
		return r.Certain().Abs() <= wallclock.MinStep || fromCorrected.Certain().Abs() > wallclock.MinStep
	})
}

// successor returns the replica to which a primary hands over because of its clock, or "". One that is behind stays:
// expiry times are absolute, so its successor could expire keys early. Only a witness is known to have a better clock.
func (b ballot) successor(peers []etcdfence.NodeInfo) string {
	var best etcdfence.NodeInfo
	for _, p := range peers {
		ready := p.Role == engine.Replica.String() && !p.Indexing && p.Unreliability() == 0
		if b.verdict == wallclock.Ahead && ready && slices.Contains(b.skew.Witnesses, p.ID) && p.Applied >= best.Applied {
			best = p
		}
	}
	return best.ID
}

// handoverRetry is the least time between two requests for a handover. A request stands for less.
const handoverRetry = 15 * time.Second

// handovers are the times of a node's last requests, oldest first.
type handovers [2]time.Time

// allows limits the requests to two an hour, so that the node cannot keep undoing a drain or an upgrade.
func (h handovers) allows(now time.Time) bool {
	return now.Sub(h[0]) >= time.Hour && now.Sub(h[1]) >= handoverRetry
}
