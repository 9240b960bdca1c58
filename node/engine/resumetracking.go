package engine

import (
	"github.com/redoubtdb/redoubt/internal/broken"
	"github.com/redoubtdb/redoubt/internal/resp"
	"github.com/redoubtdb/redoubt/node/pubsub/tracking"
	"github.com/redoubtdb/redoubt/relay/resume"
)

// A tracking connection keeps its options in a failover, and loses its cache. On a resumable link, an invalidation is
// confirmed and stored like the reply to a read, so a relay need not tell the two apart.

// trackingVersion is the version of a State with Tracking. Nodes that would ignore the field refuse it.
const trackingVersion = 2

// carryTracking adds a portable state, which may be nil.
func (st *State) carryTracking(t *tracking.State) {
	if t != nil {
		st.Version, st.Tracking = trackingVersion, t.Options()
	}
}

// continueTracking is the part of Continue for options that may be nil.
func (s *Session) continueTracking(o *tracking.Options) error {
	if o == nil {
		return nil
	}
	if r := s.resumable; r != nil && r.resumed { // no invalidation may overtake the stored replies
		r.tracking = o
		return nil
	}
	invalidation, err := s.e.Tracker.Continue(s.trackingClient(), o)
	if invalidation != nil {
		s.client.Push(invalidation, 0, 0)
	}
	return err
}

// resumeTracking turns tracking on at the start of a link. The cache is invalidated in the frame that ends the stored
// replies. If the client has unconfirmed replies in that place, its relay sees the difference and closes it.
func (r *Resumable) resumeTracking() error {
	o := take(&r.tracking)
	if o == nil {
		return nil
	}
	r.s.e.awaitScript()
	if r.s.gone() { // a later link may track by now
		return ErrLost
	}
	invalidation, err := r.s.e.Tracker.Continue(r.s.trackingClient(), o)
	if err != nil {
		return Refusal(resume.SessionState)
	}
	r.replay = append(r.replay, invalidation...)
	r.Skip(len(invalidation)) // the relay acknowledges it with its first request
	return nil
}

// onlyInvalidated reports whether the connection is resumable, and all of its pushes are invalidations.
func (r *Resumable) onlyInvalidated() bool {
	return r.pin == "" && r.view.tracking != nil && !r.s.redirectTarget
}

// Invalidation counts a push if it is an invalidation that leaves the connection resumable. If not, Push must follow.
func (r *Resumable) Invalidation(b []byte) (c Confirmation, confirms, counted bool) {
	if !r.onlyInvalidated() {
		return c, false, false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.request.blocked && r.request.finished && r.handed != r.journal.In { // it could overtake the reply that it confirms
		return c, false, false
	}
	r.journal.Read(r.journal.In, b)
	return Confirmation{In: r.journal.In}, r.s.tx == nil || broken.Is(broken.PushConfirmsMulti), true
}

// countOwnPushes counts the messages that follow the reply of a finished request.
func (r *Resumable) countOwnPushes(out *resp.Writer) {
	if n := out.Len() - r.request.counted; n <= 0 || !r.onlyInvalidated() || !out.Complete() || out.Over {
		r.Skip(n)
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.journal.Read(r.journal.In, out.B[r.request.counted:])
}
