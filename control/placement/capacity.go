package placement

import (
	"fmt"
	"slices"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/internal/base/bytesize"
)

// Capacity reports what of a cluster its hosts could not hold even if nothing else were on them: it
// would wait for a place without an end. Whether a host is draining or full does not matter, as
// that may pass.
func Capacity(hosts []Host, c *spec.Cluster) spec.Problems {
	var largest bytesize.Size
	there, able := 0, 0
	for _, h := range hosts {
		if len(c.AvailabilityZones) > 0 && !slices.Contains(c.AvailabilityZones, h.AZ) {
			continue
		}
		there++
		largest = max(largest, h.Memory)
		if h.Memory >= c.NodeMemory {
			able++
		}
	}
	in, nodes := zones(c.AvailabilityZones), 1+c.NumReplicasPerShard
	switch {
	case there == 0:
		return spec.Problems{{Path: "availability_zones", Message: fmt.Sprintf("there is no host in %s", in)}}
	case able == 0:
		return spec.Problems{{Path: "node_memory", Message: fmt.Sprintf("no host can hold a node of %v: the largest in %s has %v for nodes", c.NodeMemory, in, largest)}}
	case able < nodes:
		return spec.Problems{{Path: "num_replicas_per_shard", Message: fmt.Sprintf(
			"a primary and %d replicas need %d hosts, one each: %d in %s can hold a node of %v", nodes-1, nodes, able, in, c.NodeMemory)}}
	}
	return nil
}
