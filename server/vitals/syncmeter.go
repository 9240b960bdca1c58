package vitals

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/control/health"
	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/server/member"
)

const syncHistogram = member.SyncDuration

// syncMeter follows the fsync calls of the local etcd member in its metrics, and so adds no writes of its own.
type syncMeter struct {
	seconds, calls float64 // since the member's start
	syncs          health.Syncs
	measured       time.Time // when the last of them was added
}

// observe takes the member's next page of metrics, which is empty if it does not run.
func (m *syncMeter) observe(page string) health.Syncs {
	seconds, calls := metricValue(page, syncHistogram+"_sum"), metricValue(page, syncHistogram+"_count")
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

// syncTail applies the rule of the alert RedoubtEtcdDiskSlow, which also sees stalls that are too rare to move the mean.
type syncTail struct {
	window []syncCounts // oldest first
	slow   streak
}

type syncCounts struct {
	at        time.Time
	all, fast float64
}

// observe takes the member's next page of metrics, and returns for how long the 99th percentile has been too high.
func (t *syncTail) observe(page string, now time.Time) time.Duration {
	latest := syncCounts{now, metricValue(page, syncHistogram+"_count"), syncsWithin(page, condition.SlowFsync)}
	if n := len(t.window); n > 0 && (t.window[n-1].all == 0 || latest.all < t.window[n-1].all) { // it has started or stopped
		t.window = nil
	}
	t.window = append(t.window, latest)
	for now.Sub(t.window[0].at) > condition.SlowFsyncWindow {
		t.window = t.window[1:]
	}
	t.slow.note(latest.fast-t.window[0].fast < 0.99*(latest.all-t.window[0].all), now)
	return t.slow.length(now)
}

// syncsWithin counts the calls up to a duration. It interpolates as Prometheus does, between bounds that double from 1 ms.
func syncsWithin(page string, limit time.Duration) float64 {
	upTo := func(bound time.Duration) float64 {
		return metricValue(page, fmt.Sprintf(`%s_bucket{le="%g"}`, syncHistogram, bound.Seconds()))
	}
	lower := time.Millisecond
	for 2*lower < limit {
		lower *= 2
	}
	return upTo(lower) + (upTo(2*lower)-upTo(lower))*float64(limit-lower)/float64(lower)
}

// metricValue returns a series from a page in Prometheus's text format.
func metricValue(page, name string) float64 {
	_, rest, _ := strings.Cut(page, "\n"+name+" ")
	text, _, _ := strings.Cut(rest, "\n")
	value, _ := strconv.ParseFloat(text, 64) // a missing series is 0
	return value
}
