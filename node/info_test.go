package node

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// Alerts divide used_memory by maxmemory, so writes must be refused exactly when that exceeds 1.
func TestUsedMemoryIsWhatMaxmemoryBounds(t *testing.T) {
	t.Parallel()
	client := commandtest.Dial(t, startNode(t, nil).Addr())
	do := func(args ...string) string { return ask(t, client, args...) }
	do("SET", "large", strings.Repeat("x", 1<<20))
	full := infoMemoryOf(t, do)
	used := full["used_memory"]
	if exempt := full["mem_not_counted_for_evict"]; used < 1<<20 || exempt != 0 {
		t.Errorf("used_memory is %d, of which mem_not_counted_for_evict is %d", used, exempt)
	}
	if got, want := full["mem_fragmentation_bytes"], full["used_memory_rss"]-used; got != want {
		t.Errorf("mem_fragmentation_bytes is %d, but used_memory_rss exceeds used_memory by %d", got, want)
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

func TestAvailabilityZoneEqualsValkey(t *testing.T) {
	t.Parallel()
	for _, zone := range []string{"", "eu-west-1a"} {
		describe := func(addr string) (fields []string) {
			c := commandtest.Dial(t, addr)
			for _, proto := range []string{"3", "2"} {
				for pair := range slices.Chunk(replyOf(t, c, "HELLO", proto).Elems, 2) {
					if fields = append(fields, pair[0].Text); pair[0].Text == "availability_zone" {
						fields = append(fields, pair[1].Text)
					}
				}
			}
			got, ok := infoFields(replyOf(t, c, "INFO", "server").Text)["Server"]["availability_zone"]
			return append(fields, fmt.Sprint(got, ok))
		}
		got := describe(startNode(t, func(c *Config) { c.AZ = zone }).Addr())
		want := describe(testenv.Valkey9.Start(t, "--availability-zone", zone).Addr)
		if !slices.Equal(got, want) {
			t.Errorf("zone %q\n got %q\nwant %q", zone, got, want)
		}
	}
}

// withoutZone makes HELLO reply as Redis does, which has no availability zones.
func withoutZone(c *Config) { c.AZ = "" }
