package machine

import (
	"strconv"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/internal/app/health"
)

// syncMeter follows the fsync calls of the local etcd member in its metrics, and so adds no writes of its own.
type syncMeter struct {
	seconds, calls float64 // since the member's start
	syncs          health.Syncs
	measured       time.Time // when the last of them was added
}

// observe takes the member's next page of metrics, which is empty if it does not run.
func (m *syncMeter) observe(page string) health.Syncs {
	const histogram = "etcd_disk_wal_fsync_duration_seconds"
	seconds, calls := metricValue(page, histogram+"_sum"), metricValue(page, histogram+"_count")
	switch {
	case m.calls == 0 || calls < m.calls || seconds < m.seconds: // it has started or stopped
		m.syncs = nil
	case calls > m.calls:
		m.syncs = m.syncs.With(time.Duration((seconds - m.seconds) / (calls - m.calls) * float64(time.Second)))
		m.measured = time.Now()
	}
	m.seconds, m.calls = seconds, calls
	return m.syncs
}

// metricValue returns a series without labels from a page in Prometheus's text format.
func metricValue(page, name string) float64 {
	_, rest, _ := strings.Cut(page, "\n"+name+" ")
	text, _, _ := strings.Cut(rest, "\n")
	value, _ := strconv.ParseFloat(text, 64) // a missing series is 0
	return value
}
