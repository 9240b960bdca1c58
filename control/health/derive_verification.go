package health

import (
	"fmt"

	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/jobs/admin"
)

// checkVerification checks the last comparison of a shard's memory with its storage.
func (s subject) checkVerification(status admin.ShardStatus) {
	s, shard, m := s.under(condition.AreaNodes), status.Shard, status.Memory
	if m == nil {
		return
	}
	text := fmt.Sprintf("the memory of shard %d awaits its first verification", shard)
	if !m.Verified.IsZero() {
		text = fmt.Sprintf("the memory of shard %d was last verified %s ago", shard, roughly(max(0, s.now().Sub(m.Verified))))
	}
	switch {
	case m.Difference != "":
		s.advise(condition.MemoryDiffers, critical, fmt.Sprintf("in shard %d, %s", shard, m.Difference), sentence(m.Do))
	case m.Overdue && m.Void != "":
		s.advise(condition.VerificationOverdue, warning, text+", and the last attempt gave no result: "+m.Void, "Remove the cause, and run `redoubt verify`.")
	case m.Overdue:
		s.advise(condition.VerificationOverdue, warning, text+", and a verification is overdue", "Run `redoubt verify`. If verifications take too long, raise verify-cpu-percent.")
	default:
		s.pass("%s", text)
	}
}
