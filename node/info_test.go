package node

import (
	"fmt"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/node/command/commandtest"
)

// Alerts divide used_memory by maxmemory, so writes must be refused exactly when that exceeds 1.
func TestUsedMemoryIsWhatMaxmemoryBounds(t *testing.T) {
	t.Parallel()
	client := commandtest.Dial(t, startNode(t, nil).Addr())
	do := func(args ...string) string { return ask(t, client, args...) }
	do("SET", "large", strings.Repeat("x", 1<<20))
	full := infoMemoryOf(t, do)
	used := full["used_memory"]
	if rest := full["mem_not_counted_for_evict"]; used < 1<<20 || used+rest != full["allocator_allocated"] {
		t.Errorf("used_memory %d and mem_not_counted_for_evict %d, of %d allocated", used, rest, full["allocator_allocated"])
	}
	do("CONFIG", "SET", "maxmemory", fmt.Sprint(used-1))
	if got := string(client.Do("SET", "k", "v")); !strings.HasPrefix(got, "-OOM") {
		t.Errorf("one byte above maxmemory: %q", got)
	}
	do("CONFIG", "SET", "maxmemory", fmt.Sprint(used))
	do("SET", "large", "small")
	if now := infoMemoryOf(t, do); now["used_memory"] > used-1<<19 || now["used_memory_peak"] != used {
		t.Errorf("after freeing 1 MiB of %d: used_memory %d, used_memory_peak %d", used, now["used_memory"], now["used_memory_peak"])
	}
}

// withoutZone makes HELLO reply as Redis does, which has no availability zones.
func withoutZone(c *Config) { c.AZ = "" }
