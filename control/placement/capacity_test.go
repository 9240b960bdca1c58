package placement

import (
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/internal/text/bytesize"
)

func TestCapacity(t *testing.T) {
	hosts := []Host{host("a1"), host("b1"), host("c1")}
	hosts[0].Draining = true // that may pass
	largest := hosts[0].Memory
	for _, c := range []struct {
		name     string
		memory   bytesize.Size
		replicas int
		azs      []string
		want     string // "": it fits
	}{
		{"one node for each host", largest, 2, nil, ""},
		{"900 GiB", 900 << 30, 0, nil, "node_memory: no host can hold a node of 900GiB"},
		{"five nodes on three hosts", 1 << 30, 4, nil, "num_replicas_per_shard: a primary and 4 replicas need 5 hosts, one each: 3 in any az"},
		{"two in a zone with one", 1 << 30, 1, []string{"a"}, "num_replicas_per_shard: a primary and 1 replica need 2 hosts, one each: 1 in az a"},
		{"a zone without any", 1 << 30, 0, []string{"x"}, "availability_zones: there is no host in az x"},
	} {
		got := Capacity(hosts, &spec.Cluster{NodeMemory: c.memory, NumReplicasPerShard: c.replicas, AvailabilityZones: c.azs}).Error()
		if c.want == "" && got != "" || !strings.HasPrefix(got, c.want) {
			t.Errorf("%s: %q, want %q", c.name, got, c.want)
		}
	}
}

func TestCapacityChecksThePort(t *testing.T) {
	ports := func(first, last int) func(*Host) { return func(h *Host) { h.FirstPort, h.LastPort = first, last } }
	endpoints := func(h *Host) { h.FirstEndpointPort, h.LastEndpointPort = 7000, 7050 }
	hosts := []Host{host("a1", ports(7010, 7019)), host("b1", ports(8000, 8009)), host("c1", ports(7000, 7009))}
	for _, c := range []struct {
		name  string
		hosts []Host
		port  int
		want  string // "": it fits
	}{
		{"any port", hosts, 0, ""},
		{"the first of a range", hosts, 7000, ""},
		{"the last of a range", hosts, 8009, ""},
		{"below all ranges", hosts, 6379, "port: port 6379 is outside the range of every host (7000-7019, 8000-8009)"},
		{"between two ranges", hosts, 7020, "port: port 7020 is outside"},
		{"only for endpoints", []Host{host("a1", ports(7000, 7009), endpoints)}, 7040, ""},
		{"no range is reported", []Host{host("a1", ports(0, 0))}, 6379, ""},
	} {
		got := Capacity(c.hosts, &spec.Cluster{NodeMemory: 1 << 30, Port: c.port}).Error()
		if c.want == "" && got != "" || !strings.HasPrefix(got, c.want) {
			t.Errorf("%s: %q, want %q", c.name, got, c.want)
		}
	}
}

func TestCapacityInClusterMode(t *testing.T) {
	hosts := []Host{host("a1"), host("b1")}
	for _, c := range []struct {
		hosts  []Host
		shards int
		want   string
	}{
		{hosts, 2, ""},
		{hosts, 3, "num_shards: 3 shards need 6 nodes"},
	} {
		got := Capacity(c.hosts, &spec.Cluster{ClusterMode: spec.ModeEnabled, NumShards: c.shards, NumReplicasPerShard: 1, NodeMemory: hosts[0].Memory / 2}).Error()
		if (got == "") != (c.want == "") || !strings.HasPrefix(got, c.want) {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}
