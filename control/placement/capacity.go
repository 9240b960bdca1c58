package placement

import (
	"fmt"
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/internal/text/bytesize"
)

// Capacity reports what of a cluster its hosts could not hold even if nothing else were on them: it
// would wait for a place without an end. Whether a host is draining or full does not matter, as
// that may pass.
func Capacity(hosts []Host, c *spec.Cluster) spec.Problems {
	var largest bytesize.Size
	there, able, room := 0, 0, 0
	for _, h := range hosts {
		if len(c.AvailabilityZones) > 0 && !slices.Contains(c.AvailabilityZones, h.AZ) {
			continue
		}
		there++
		largest = max(largest, h.Memory)
		if h.Memory >= c.NodeMemory {
			able++
			room += h.room(c)
		}
	}
	in, nodes := zones(c.AvailabilityZones), 1+c.NumReplicasPerShard
	switch {
	case there == 0:
		return spec.Problems{{Path: "availability_zones", Message: fmt.Sprintf("there is no host in %s", in)}}
	case able == 0:
		return spec.Problems{{Path: "node_memory", Message: fmt.Sprintf("no host can hold a node of %v: the largest in %s has %v for nodes", c.NodeMemory, in, largest)}}
	case able < nodes:
		replicas := fmt.Sprint(nodes-1, " replicas")
		if nodes == 2 {
			replicas = "1 replica"
		}
		return spec.Problems{{Path: "num_replicas_per_shard", Message: fmt.Sprintf(
			"a primary and %s need %d hosts, one each: %d in %s can hold a node of %v; add hosts, or lower the replicas per shard to %d", replicas, nodes, able, in, c.NodeMemory, able-1)}}
	case room < c.NumShards*nodes:
		return spec.Problems{{Path: "num_shards", Message: fmt.Sprintf(
			"%d shards need %d nodes of %v: the hosts in %s have memory and ports for %d", c.NumShards, c.NumShards*nodes, c.NodeMemory, in, room)}}
	}
	all := make([]spec.Host, len(hosts))
	for i, h := range hosts {
		all[i] = h.Host
	}
	return CheckPort(all, c.Port)
}

// room is how many nodes of a cluster an empty host can hold. It has at most one of each shard.
func (h *Host) room(c *spec.Cluster) int {
	n := min(c.NumShards, int(h.Memory/max(c.NodeMemory, 1)))
	if h.FirstPort > 0 {
		n = min(n, h.LastPort-h.FirstPort+1)
	}
	return n
}

// maxRanges is how many port ranges a message lists.
const maxRanges = 5

// CheckPort reports a port that is outside every host's range, for nodes as well as for endpoints.
// Port 0 stands for any port. Without a host that reports a range, it reports nothing.
func CheckPort(hosts []spec.Host, port int) spec.Problems {
	var ranges [][2]int
	for _, h := range hosts {
		for _, r := range [][2]int{{h.FirstPort, h.LastPort}, {h.FirstEndpointPort, h.LastEndpointPort}} {
			if r[0] > 0 {
				ranges = append(ranges, r)
			}
		}
	}
	if port == 0 || len(ranges) == 0 || slices.ContainsFunc(ranges, func(r [2]int) bool { return r[0] <= port && port <= r[1] }) {
		return nil
	}
	return spec.Problems{{Path: "port", Message: fmt.Sprintf(
		"port %d is outside the range of every host (%s): choose a port in that range, or omit it to get a free one", port, describeRanges(ranges))}}
}

// describeRanges lists port ranges in order, merging those that overlap or touch.
func describeRanges(ranges [][2]int) string {
	slices.SortFunc(ranges, func(a, b [2]int) int { return a[0] - b[0] })
	var parts []string
	for i := 0; i < len(ranges); {
		if len(parts) == maxRanges {
			parts = append(parts, "and others")
			break
		}
		first, last := ranges[i][0], ranges[i][1]
		for i++; i < len(ranges) && ranges[i][0] <= last+1; i++ {
			last = max(last, ranges[i][1])
		}
		parts = append(parts, fmt.Sprintf("%d-%d", first, last))
	}
	return strings.Join(parts, ", ")
}
