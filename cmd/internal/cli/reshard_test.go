package cli

import (
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/internal/app/reshard"
	"github.com/redoubtdb/redoubt/internal/slot"
)

func TestClusterModeUsage(t *testing.T) {
	for line, want := range map[string]string{
		"reshard":                                  "specify what to do",
		"reshard --shard 3":                        "use --shards for their number",
		"reshard --shards 0":                       "between 1 and 500, not 0",
		"reshard --shards 501":                     "between 1 and 500, not 501",
		"reshard --shards 2 --rebalance load":      "use only one of",
		"reshard --rebalance cpu":                  `not by "cpu"`,
		"reshard --shards 2 --rate 50":             "add a unit",
		"reshard --cancel --dry-run":               "no dry run",
		"dev --shards 0":                           "--shards must be at least 1",
		"dev --shards 3 --port 0 --primary-port 1": "--shards cannot be combined with --primary-port",
	} {
		var out strings.Builder
		code := Run(t.Context(), append(strings.Fields(line), "--dir", t.TempDir()), &out, &out)
		if code != exitUsage || !strings.Contains(out.String(), want) {
			t.Errorf("%s: exit %d, want %q in:\n%s", line, code, want, &out)
		}
	}
}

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
