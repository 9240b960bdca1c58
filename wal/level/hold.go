package level

import (
	"fmt"
	"time"
)

const (
	// Automatic is the ceiling of a cluster that has never been finalized.
	Automatic = Regions
	// Delay is how long all nodes must read a higher level before the upgrade is finalized by default.
	Delay = 7 * 24 * time.Hour

	// An older version does not end the wait when a cluster returns to it. So primaries confirm the wait regularly,
	// and it starts again after a gap.
	confirmEvery = 10 * time.Minute
	longestGap   = time.Hour
)

// Hold keeps all shards of a cluster at a level that the previous release reads. Its JSON is stored in etcd.
// The zero value holds them at Automatic.
type Hold struct {
	Finalized int       `json:"finalized,omitempty"` // the level that shards may rise to; it never falls
	Pending   int       `json:"pending,omitempty"`   // a higher level that all nodes read
	Due       time.Time `json:"due,omitzero"`        // when Pending is finalized
	Confirmed time.Time `json:"confirmed,omitzero"`  // when all nodes were last seen to read Pending
	// Agreed is a higher level that this region of a pair has finalized. The shards rise to it only once the other
	// region has agreed too, because either may have to follow the other's log.
	Agreed int `json:"agreed,omitempty"`
}

// Ceiling is the highest level that a shard may rise to.
func (h Hold) Ceiling() int { return max(h.Finalized, Automatic) }

// Promised is the level that the region's nodes must read from now on.
func (h Hold) Promised() int { return max(h.Ceiling(), h.Agreed) }

// Finalize lets the shards rise to a level.
func (h Hold) Finalize(to int) Hold {
	switch {
	case to <= h.Ceiling():
	case to < max(h.Agreed, h.Pending):
		h.Finalized = to
	default:
		return Hold{Finalized: to}
	}
	return h
}

// Agree ends this region's wait for a level, which finalizes it unless the cluster has a second region.
func (h Hold) Agree(to int, paired bool) Hold {
	switch {
	case !paired:
		return h.Finalize(to)
	case to <= h.Promised():
		return h
	}
	return Hold{Finalized: h.Finalized, Agreed: to}
}

// Step returns the hold after a look at the cluster, all of whose nodes read the level reads.
func (h Hold) Step(now time.Time, reads int, paired bool) Hold {
	h = h.Agree(h.Agreed, paired) // the pair may have been dissolved
	switch gap := now.Sub(h.Confirmed); {
	case reads <= h.Promised():
		h.Pending = 0
	case reads != h.Pending || gap > longestGap:
		h.Pending, h.Confirmed = reads, now
		if due := now.Add(Delay); due.After(h.Due) {
			h.Due = due
		}
	case !now.Before(h.Due):
		return h.Agree(reads, paired)
	case gap >= confirmEvery:
		h.Confirmed = now
	}
	return h
}

// Waiting says what the levels above the ceiling wait for.
func (h Hold) Waiting() string {
	const command = "`redoubt upgrade finalize`"
	switch {
	case h.Agreed > h.Ceiling():
		return fmt.Sprintf("level %d is finalized in this region, and waits for %s in the other", h.Agreed, command)
	case h.Pending <= h.Ceiling():
		return fmt.Sprintf("level %d waits for the upgrade of all nodes, and then for %s", h.Ceiling()+1, command)
	}
	return fmt.Sprintf("level %d waits for %s, or until %s", h.Pending, command, clock(h.Due))
}
