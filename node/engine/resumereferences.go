package engine

import (
	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/replyset"
	"github.com/redoubtdb/redoubt/internal/broken"
)

// A record names the stored values in its replies instead of copying them (package replyset). A reference into the
// unit's own reply is right by construction. One into an earlier reply is right if no unit has been logged since, and
// is otherwise compared with the data.

// referrer precedes a unit's command, and returns command.Ctx.Referrer.
func (r *Resumable) referrer(cmd *command.Command) command.Referrer {
	e := r.s.e
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.s.blocked != nil { // its reply has a buffer of its own
		r.request.start = 0
	}
	if !r.journal.Prune() {
		r.verified = e.recent.version
	} else if cmd.Flags&(command.Write|command.MayReplicate|command.RunQueue) != 0 { // it may overwrite what was read
		r.verifyReferences()
		e.ks.Reclaim()
	}
	return r
}

// Refer implements command.Referrer.
func (r *Resumable) Refer(src replyset.Source, from, to int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.journal.Refer(src, r.s.e.unit.Len(), from-r.request.start, to-r.request.start)
}

// verifyReferences makes the references into earlier replies right for the unit under way. mu is held.
func (r *Resumable) verifyReferences() {
	e := r.s.e
	if r.verified == e.recent.version || broken.Is(broken.StaleReference) {
		return
	}
	rs := &e.Resumables
	rs.values.KS = e.ks
	rs.scratch = r.journal.Verify(&rs.values, e.unit.Len(), rs.scratch)
	rs.values, r.verified = command.Values{}, e.recent.version
}
