package doctor

import (
	"fmt"
	"slices"

	"github.com/redoubtdb/redoubt/etcdfence"
)

// checkDialect warns if a cluster's nodes differ in module-dialect, or if their clients expect the other one.
func checkDialect(r *Report, nodes []etcdfence.NodeInfo) {
	valkey := slices.IndexFunc(nodes, func(n etcdfence.NodeInfo) bool { return n.Dialect.Valkey })
	redis := slices.IndexFunc(nodes, func(n etcdfence.NodeInfo) bool { return !n.Dialect.Valkey })
	switch mismatch := slices.IndexFunc(nodes, func(n etcdfence.NodeInfo) bool { return n.Dialect.Mismatch }); {
	case valkey >= 0 && redis >= 0:
		r.Add(Warning, AreaNodes, fmt.Sprintf("node %s has module-dialect valkey, and node %s does not", nodes[valkey].ID, nodes[redis].ID),
			"Set the same on all nodes, or a failover changes the results of JSON and search commands.")
	case mismatch >= 0:
		r.Add(Warning, AreaNodes, fmt.Sprintf("a client library of Valkey sends JSON or search commands to node %s, which follows Redis", nodes[mismatch].ID),
			"If the application was written for Valkey or MemoryDB, set the parameter module-dialect to valkey.")
	}
}
