package doctor

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/app/admin"
	"github.com/redoubtdb/redoubt/internal/telemetry/condition"
)

func (e *examination) examineMemory(ctx context.Context, shard int, nodes []etcdfence.NodeInfo) {
	ctx, cancel := briefly(ctx)
	defer cancel()
	m, err := e.target.Shard(shard).MemoryStatus(ctx, nodes)
	if err != nil {
		e.report.Add(Unchecked, AreaNodes, fmt.Sprintf("the verification of shard %d: %v", shard, err), "Run doctor again when etcd is available.")
		return
	}
	CheckMemory(&e.report, shard, m, time.Now())
}

// CheckMemory adds the finding on the verification of a shard's memory. m may be nil.
func CheckMemory(r *Report, shard int, m *admin.MemoryStatus, now time.Time) {
	if m == nil {
		return
	}
	text := fmt.Sprintf("the memory of shard %d awaits its first verification", shard)
	if !m.Verified.IsZero() {
		text = fmt.Sprintf("the memory of shard %d was last verified %s ago", shard, roughly(max(0, now.Sub(m.Verified))))
	}
	switch {
	case m.Difference != "":
		r.flag(condition.MemoryDiffers, Problem, AreaNodes, fmt.Sprintf("in shard %d, %s", shard, m.Difference), strings.ToUpper(m.Do[:1])+m.Do[1:]+".")
	case m.Overdue && m.Void != "":
		r.flag(condition.VerificationOverdue, Warning, AreaNodes, text+", and the last attempt gave no result: "+m.Void, "Remove the cause, and run `redoubt verify`.")
	case m.Overdue:
		r.flag(condition.VerificationOverdue, Warning, AreaNodes, text+", and a verification is overdue", "Run `redoubt verify`. If verifications take too long, raise verify-cpu-percent.")
	default:
		r.ok(AreaNodes, "%s", text)
	}
}
