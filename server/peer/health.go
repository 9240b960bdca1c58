package peer

import (
	"time"

	"github.com/redoubtdb/redoubt/control/health"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/server/rolemove"
)

// The routes of health checks.
const (
	Vitals      Route[None, *health.Vitals]  = "/v1/vitals" // nil before the first measurement
	EtcdMetrics Route[None, Metrics]         = "/v1/etcd-metrics"
	Fitness     Route[None, rolemove.Report] = "/v1/fitness"
	Outage      Route[None, *wire.Health]    = "/v1/outage" // nil unless the server's last check has found no quorum
)

// The routes with which machines find an unfit primary.
const (
	Suspect Route[[]rolemove.Shard, None]    = "/v1/suspect"
	Trial   Route[[]string, rolemove.Report] = "/v1/trial" // takes the addresses of nodes
	Reach   Route[string, rolemove.Result]   = "/v1/reach" // takes one such address
	// Glance takes such addresses, tries each once, and returns those that have failed.
	Glance Route[[]string, []string] = "/v1/glance"
	// Forward asks a machine that the caller cannot reach. The result is nil if it does not answer this one either.
	Forward Route[Inquiry, *rolemove.Report] = "/v1/forward"
)

// Inquiry is a request for another machine's report.
type Inquiry struct {
	Machine string   `json:"machine"`         // its name
	Trial   bool     `json:"trial,omitempty"` // Trial instead of Fitness
	Ports   []string `json:"ports,omitempty"`
}

// Metrics are those of a machine's etcd member.
type Metrics struct {
	Page string    `json:"page"` // in Prometheus's text format
	Time time.Time `json:"time"`
}
