package reshardcmd

import (
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/jobs/reshard"
)

func TestPrintReshardPlan(t *testing.T) {
	c := &reshard.Cluster{Shards: []reshard.Shard{{Slots: slot.All()}}, StartsNodes: true, Next: 1}
	for s := range c.Bytes {
		c.Bytes[s] = 1 << 10
	}
	job, err := reshard.Plan(c, reshard.Goal{Shards: 2})
	if err != nil {
		t.Fatal(err)
	}
	const want = `Plan to reshard to 2 shards:
  SHARD    SLOTS          MEMORY
  0        16384 -> 8192  16.0 MiB -> 8.00 MiB
  1 (add)  0 -> 8192      0 B -> 8.00 MiB
It moves 8192 slots with 8.00 MiB in 2 steps, without a rate limit.
`
	var out strings.Builder
	if err := printReshardPlan(&out, job, 0); err != nil || out.String() != want {
		t.Errorf("got %v:\n%s", err, &out)
	}
}
