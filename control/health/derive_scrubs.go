package health

import (
	"fmt"

	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/s3segments/damage"
	"github.com/redoubtdb/redoubt/snapshot/scrub"
)

const dataKeyAdvice = "Move the damaged object out of the cluster's prefix. The primary then stores the key again, from etcd. " +
	"After two minutes, run `redoubt verify --only storage`."

// lastScrub is the last scrub of a shard or a mirror.
type lastScrub struct {
	scrub.Status
	Of     string // as in "shard 0"
	Mirror bool
}

const checkUnreadable = "Check the store's disks, and the object's storage class, permissions and KMS key."

// reportUnreadable never advises a deletion, because the object may return.
func (l lastScrub) reportUnreadable(s subject, f damage.Finding) {
	level, effect, first := critical, "no node could restart", "Do not restart nodes. "
	switch {
	case !f.Critical:
		level, effect, first = warning, "the current data does not depend on it", ""
	case l.Mirror:
		effect, first = "a recovery from it would fail", "Create a snapshot, which the mirror copies. "
	case f.Kind == damage.DataKey:
		effect, first = "a recovery from the bucket would fail", ""
	case f.Kind != damage.Record:
		first += "Unless they or a mirror replace it within minutes, run `redoubt snapshot create --from-node ADDRESS` with the primary's address. "
	}
	s.advise(condition.StorageDamaged, level, fmt.Sprintf("the storage of %s has an unreadable object: %v; %s", l.Of, f, effect),
		first+checkUnreadable+" The finding ends by itself when the object is readable or has expired.")
}

func (l lastScrub) check(s subject) {
	const verify = "`redoubt verify --only storage`"
	s, before := s.under(condition.AreaStore), s.count()
	if s.checks == nil && len(l.Damage) > 1 { // the first is the most severe, and only doctor lists all
		l.Damage = l.Damage[:1]
	}
	for _, f := range l.Damage {
		switch text := fmt.Sprintf("the storage of %s is damaged: %v", l.Of, f); {
		case f.Unreadable:
			l.reportUnreadable(s, f)
		case f.Critical && l.Mirror:
			s.advise(condition.StorageDamaged, critical, text+"; a recovery from it would lose data", "Create a snapshot, which the mirror copies. Then run "+verify+".")
		case f.Kind == damage.DataKey && f.Version == "": // the object is missing
			s.advise(condition.StorageDamaged, critical, text+"; a recovery from the bucket would fail",
				"Stop whatever is deleting objects. The primary stores the key again, from etcd. After two minutes, run "+verify+".")
		case f.Kind == damage.DataKey:
			s.advise(condition.StorageDamaged, critical, text+"; a recovery from the bucket would fail", dataKeyAdvice)
		case f.Critical:
			s.advise(condition.StorageDamaged, critical, text+"; no node could restart",
				"Do not restart nodes. Unless they or a mirror repair it within minutes, restore the object or run `redoubt snapshot create --from-node ADDRESS` with the primary's address. Then run "+verify+".")
		default:
			s.advise(condition.StorageDamaged, warning, text+"; the current data does not depend on it",
				"Restore the object from a copy, remove the snapshots that need it, or wait until they expire. Then run "+verify+".")
		}
	}
	when := "has not been verified yet"
	if !l.Verified.IsZero() {
		when = "was last verified " + roughly(s.now().Sub(l.Verified)) + " ago"
	}
	if l.Error != "" {
		s.advise(condition.ScrubOverdue, warning, fmt.Sprintf("scrubbing has failed, and the storage of %s %s: %s", l.Of, when, l.Error), "Fix the error, then run "+verify+".")
	} else if l.Overdue(s.now()) {
		s.advise(condition.ScrubOverdue, warning, fmt.Sprintf("scrubbing is overdue: the storage of %s %s", l.Of, when), "Run "+verify+". If it succeeds, raise scrub-rate or scrub-interval.")
	}
	s.passSince(before, "the storage of %s %s", l.Of, when)
}
