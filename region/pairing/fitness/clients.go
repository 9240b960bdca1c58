package fitness

import (
	"fmt"
	"slices"
	"strings"
)

// Endpoint is how clients connect to a managed cluster.
type Endpoint struct {
	// Ports are for the primary, for readers and for Sentinel clients, as far as the cluster has them.
	Ports []int `json:"ports,omitempty"`
	TLS   bool  `json:"tls"`
}

func (e *Endpoint) ports() string {
	return strings.ReplaceAll(strings.Trim(fmt.Sprint(e.Ports), "[]"), " ", ",")
}

// CompareEndpoints finds why a URL of the source would not work in the standby. Either may be nil.
func CompareEndpoints(source, standby *Endpoint) (all Findings) {
	if source == nil || standby == nil {
		return nil
	}
	switch want, has := source.Ports, standby.Ports; {
	case len(has) == 0 || len(has) >= len(want) && slices.Equal(has[:len(want)], want):
	case len(has) == 1 && has[0] == want[0]:
		all.add(MoveClients, "the standby has no reader or Sentinel port, unlike its source; give both the same cluster_mode")
	default:
		all.add(MoveClients, "the standby serves clients on ports %s, and its source on %s; run `redoubt cluster update NAME --endpoint-ports %[2]s` in the standby region",
			standby.ports(), source.ports())
	}
	if source.TLS != standby.TLS {
		all.add(MoveClients, "the standby has tls_enabled %t, unlike its source; delete the standby, and create it with --tls-enabled=%t", standby.TLS, source.TLS)
	}
	return all
}

// checkClients finds what would break applications that only follow a DNS change.
func (all *Findings) checkClients(source, standby *Report) {
	*all = append(*all, CompareEndpoints(source.Endpoint, standby.Endpoint)...)
	for _, s := range standby.Shards {
		want := source.shard(s.Number).leader().Dialect
		for _, n := range s.Nodes {
			if want != "" && n.Dialect != "" && n.Dialect != want {
				all.add(MoveClients, "%s in the standby has module-dialect %s, and its source %s; set the same in both regions", n.ID, n.Dialect, want)
				return
			}
		}
	}
}
