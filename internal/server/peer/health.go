package peer

import (
	"time"

	"github.com/redoubtdb/redoubt/internal/health"
	"github.com/redoubtdb/redoubt/internal/server/rolemove"
)

// The routes of health checks.
const (
	Vitals      Route[None, *health.Vitals]  = "/v1/vitals" // nil before the first measurement
	EtcdMetrics Route[None, Metrics]         = "/v1/etcd-metrics"
	Fitness     Route[None, rolemove.Report] = "/v1/fitness"
)

// The routes with which machines find an unfit primary.
const (
	Suspect Route[[]rolemove.Shard, None]    = "/v1/suspect"
	Trial   Route[[]string, rolemove.Report] = "/v1/trial" // takes the addresses of nodes
	Reach   Route[string, rolemove.Result]   = "/v1/reach" // takes one such address
)

// Metrics are those of a machine's etcd member.
type Metrics struct {
	Page string    `json:"page"` // in Prometheus's text format
	Time time.Time `json:"time"`
}
