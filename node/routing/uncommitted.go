package routing

import (
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
)

// Log is the log that a primary writes during one term.
type Log interface {
	// Committed returns the last entry that is durable.
	Committed() uint64
}

// uncommittedSlots are slots whose access a primary has changed by an entry that may not be committed yet.
type uncommittedSlots struct {
	slots slot.Set
	log   Log
	seq   uint64
}

func (u *uncommittedSlots) committed() bool { return u.seq <= u.log.Committed() }

// OwnershipChanged follows a change of the shard's ownership from before. A primary calls it once the change
// is entry seq of log. A replica applies only committed changes, and passes a nil log.
func (r *Router) OwnershipChanged(before *migration.State, log Log, seq uint64) {
	if now := r.env.Keyspace().Ownership(); now == before || now != nil && now.SameAccess(before) {
		return
	}
	owned, serves := r.owned, r.serves
	r.DeriveSlots()
	if log != nil {
		changed := differing(owned, r.owned).Union(differing(serves, r.serves))
		changed = changed.Minus(acquired(before).Intersect(r.serves))
		if u := r.uncommitted; u != nil && !u.committed() {
			changed = changed.Union(u.slots)
		}
		r.uncommitted = &uncommittedSlots{slots: changed, log: log, seq: seq}
	}
	r.ReleaseHeld()
}

// EndTerm forgets the uncommitted changes of a primary that steps down. No later reply may wait for them.
func (r *Router) EndTerm() { r.uncommitted = nil }

// acquired returns the slots that a shard was ready to take over. If it serves them now, their source has committed
// the release. Any later primary would acquire them too, so replies need not wait for this one's entry.
func acquired(before *migration.State) (slots slot.Set) {
	if before.Has(migration.Ready) {
		for _, m := range before.Moves() {
			if m.Phase == migration.Ready {
				slots = slots.Union(m.Slots)
			}
		}
	}
	return slots
}

func differing(a, b slot.Set) slot.Set { return a.Minus(b).Union(b.Minus(a)) }

// awaitOwnership makes the reply wait for the entry that has last changed the access to a slot.
func (r *Router) awaitOwnership(at int) {
	switch u := r.uncommitted; {
	case u == nil:
	case u.committed():
		r.uncommitted = nil
	case u.slots.Has(at):
		r.replyAfter(u.seq)
	}
}

// awaitAllOwnership is awaitOwnership for a reply about all slots.
func (r *Router) awaitAllOwnership() {
	if u := r.uncommitted; u != nil && !u.committed() {
		r.replyAfter(u.seq)
	}
}

func (r *Router) replyAfter(seq uint64) { *r.env.ReplyAfter = max(*r.env.ReplyAfter, seq) }
