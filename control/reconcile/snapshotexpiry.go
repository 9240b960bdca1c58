package reconcile

import (
	"context"
	"time"

	"github.com/redoubtdb/redoubt/control/spec"
)

// expire ends a temporary snapshot. Its time starts only when its cluster's deletion has finished, so that an outage
// during the deletion does not use it up.
func (d *SnapshotDecision) expire(in SnapshotInput) {
	switch st := &d.Status; {
	case !in.Snapshot.Temporary:
		st.ExpiresAt = time.Time{}
	case in.final():
		if st.Status == spec.Available {
			d.Again = hurry
		}
	case st.ExpiresAt.IsZero():
		st.ExpiresAt = in.Now.Add(spec.TemporaryRetention).UTC()
	case st.ExpiresAt.Before(st.CreatedAt.Add(spec.TemporaryRetention)):
		// An older leader has set one day, although a newer API may have promised the whole retention.
		st.ExpiresAt = st.CreatedAt.Add(spec.TemporaryRetention).UTC()
	default:
		d.Expire = in.Snapshot.expiryDue(in.Now) && !in.Restoring
	}
}

// expiryDue reports whether a temporary snapshot has expired, or has no time of expiry yet.
func (s *Snapshot) expiryDue(now time.Time) bool {
	return s.Temporary && !now.Before(s.Status.ExpiresAt)
}

// restoring reports whether a cluster that begins with a snapshot has never been available. An unreadable one may be such.
func restoring(ctx context.Context, store Store, snapshot string) (bool, error) {
	all, err := allClusters(ctx, store)
	for _, c := range all {
		if c == nil || c.Spec.SnapshotName == snapshot && c.Deleting == nil && c.Status.ObservedVersion == 0 {
			return true, err
		}
	}
	return false, err
}
