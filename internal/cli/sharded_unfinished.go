package cli

import (
	"context"

	"github.com/redoubtdb/redoubt/internal/slot"
)

// refuseDistributed is RefuseSharded, unless the session's shard has all slots or has not joined yet. An import or a
// restore that began just as the cluster became sharded keeps its shard in that state until it is finished or cancelled.
// The primary refuses to begin another.
func (s *session) refuseDistributed(ctx context.Context, what string) error {
	t, err := s.fence().Topology(ctx)
	if err != nil || t == nil {
		return err
	}
	slots, err := s.fence().Slots(ctx)
	if st := slots[s.shard]; err != nil || t.Has(s.shard) && (st == nil || st.Owned() == slot.All()) {
		return err
	}
	return s.fence().RefuseSharded(ctx, what)
}
