package doctor

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/internal/storage/damage"
	"github.com/redoubtdb/redoubt/internal/storage/region/mirror"
	"github.com/redoubtdb/redoubt/internal/storage/scrub"
	"github.com/redoubtdb/redoubt/internal/telemetry/condition"
)

// Scrub is the last scrub of a shard or a mirror.
type Scrub struct {
	scrub.Status
	Of     string // as in "shard 0"
	Mirror bool
	Now    time.Time
}

// checkMirror reports a mirror that does not copy.
func checkMirror(r *Report, m mirror.Status, now time.Time) {
	if m.Silent(now) {
		r.flag(condition.MirrorFailing, Warning, AreaStore, fmt.Sprintf("the mirror to %s has not reported for %s", m.Destination, roughly(now.Sub(m.Reported))), "Start it, or remove it with `redoubt mirror --forget`.")
	} else if m.Error != "" {
		r.flag(condition.MirrorFailing, Problem, AreaStore, fmt.Sprintf("the mirror to %s is failing: %s", m.Destination, m.Error), "Fix the error. The mirror then continues by itself.")
	}
}

// onlyHistory reports whether a scrub has found an object damaged or unreadable, and that the current data does not depend on it.
func onlyHistory(s scrub.Status, object string) bool {
	var first, last uint64
	_, err := fmt.Sscanf(path.Base(object), "%d-%d-", &first, &last)
	return !s.Critical() && slices.ContainsFunc(s.Damage, func(f damage.Finding) bool {
		return err == nil && f.First <= first && last <= f.Last || f.Unreadable && f.Key != "" && strings.HasSuffix(object, "/"+f.Key)
	})
}

const checkUnreadable = "Check the store's disks, and the object's storage class, permissions and KMS key."

// reportUnreadable never advises a deletion, because the object may return.
func (s Scrub) reportUnreadable(r *Report, f damage.Finding) {
	level, effect, first := Problem, "no node could restart", "Do not restart nodes. "
	switch {
	case !f.Critical:
		level, effect, first = Warning, "the current data does not depend on it", ""
	case s.Mirror:
		effect, first = "a recovery from it would fail", "Create a snapshot, which the mirror copies. "
	case f.Kind == damage.DataKey:
		effect, first = "a recovery from the bucket would fail", ""
	case f.Kind != damage.Record:
		first += "Unless they or a mirror replace it within minutes, run `redoubt snapshot create --from-node`. "
	}
	r.flag(condition.StorageDamaged, level, AreaStore, fmt.Sprintf("the storage of %s has an unreadable object: %v; %s", s.Of, f, effect),
		first+checkUnreadable+" The finding ends by itself when the object is readable or has expired.")
}

// Judge reports damage, and a scrub that is overdue.
func (s Scrub) Judge(r *Report) {
	const verify = "`redoubt verify --only storage`"
	before := len(*r)
	for _, f := range s.Damage {
		switch text := fmt.Sprintf("the storage of %s is damaged: %v", s.Of, f); {
		case f.Unreadable:
			s.reportUnreadable(r, f)
		case f.Critical && s.Mirror:
			r.flag(condition.StorageDamaged, Problem, AreaStore, text+"; a recovery from it would lose data", "Create a snapshot, which the mirror copies. Then run "+verify+".")
		case f.Kind == damage.DataKey:
			r.flag(condition.StorageDamaged, Problem, AreaStore, text+"; a recovery from the bucket would fail",
				"Move the damaged object out of the cluster's prefix. The primary then stores the key again, from etcd. After two minutes, run "+verify+".")
		case f.Critical:
			r.flag(condition.StorageDamaged, Problem, AreaStore, text+"; no node could restart",
				"Do not restart nodes. Unless they or a mirror repair it within minutes, restore the object or run `redoubt snapshot create --from-node`. Then run "+verify+".")
		default:
			r.flag(condition.StorageDamaged, Warning, AreaStore, text+"; the current data does not depend on it",
				"Restore the object from a copy, remove the damaged snapshot, or wait until it expires. Then run "+verify+".")
		}
	}
	when := "has not been verified yet"
	if !s.Verified.IsZero() {
		when = "was last verified " + roughly(s.Now.Sub(s.Verified)) + " ago"
	}
	if s.Error != "" {
		r.flag(condition.ScrubOverdue, Warning, AreaStore, fmt.Sprintf("scrubbing has failed, and the storage of %s %s: %s", s.Of, when, s.Error), "Fix the error, then run "+verify+".")
	} else if s.Overdue(s.Now) {
		r.flag(condition.ScrubOverdue, Warning, AreaStore, fmt.Sprintf("scrubbing is overdue: the storage of %s %s", s.Of, when), "Run "+verify+". If it succeeds, raise scrub-rate or scrub-interval.")
	}
	r.okSince(before, AreaStore, "the storage of %s %s", s.Of, when)
}
