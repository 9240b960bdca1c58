package metrics

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/redoubtdb/redoubt/node/engine"
)

// countedErrors are the error replies with a series of their own. Scripts can invent any number
// of others. All are exported from the start, so that the first one shows as an increase.
var countedErrors = []string{"BUSY", "LOADING", "LOGFULL", "NOAUTH", "NOPERM", "OOM", "READONLY", "WRONGPASS"}

// registerUsage exports what clients do with a node. The engine's values are up to a second old.
func registerUsage(env Env, r readings) {
	view := env.View
	r.gauge("keys", "Keys in all databases.", func() (keys float64) {
		for _, db := range view().DBs {
			keys += float64(db.Keys)
		}
		return keys
	})
	r.gauge("dataset_bytes", "Memory used by keys and values.", func() float64 { return float64(view().Dataset) })
	r.gauge("maxmemory_bytes", "The maxmemory setting; 0 means no limit.", func() float64 { return float64(env.MaxMemory()) })
	r.flag("maxmemory_evicts", "1 unless maxmemory-policy is noeviction.", func() bool { return view().MaxMemoryPolicy != "noeviction" })
	r.gauge("max_clients", "Maximum number of client connections.", func() float64 { return float64(env.MaxClients()) })
	r.counter("keyspace_hits_total", "Reads that found their key.", func() uint64 { return view().Hits })
	r.counter("keyspace_misses_total", "Reads that did not find their key.", func() uint64 { return view().Misses })
	r.counter("expired_keys_total", "Keys deleted because they expired.", func() uint64 { return view().Expired })
	r.counter("evicted_keys_total", "Keys deleted to stay below maxmemory.", func() uint64 { return view().Evicted })
	r.counter("rollbacks_total", "Scripts, transactions and commands that were aborted and rolled back.", env.Health.Aborted.Load)
	r.counter("forwarded_log_bytes_total", "Bytes logged so that forwarded connections can be resumed, before compression.", env.Health.RecordBytes.Load)
	r.flag("quarantined", "1 while the node neither serves nor leads, because its data and the log disagree.", env.Quarantined)
	r.MustRegister(slowScriptMetric{env.Health, prometheus.NewDesc(namespace+"_slow_script_seconds",
		"How long the current script has run, once that exceeds busy-reply-threshold or 5 s; otherwise 0. The label is its SHA-1 or function name.", []string{"script"}, nil)})
	r.MustRegister(commandMetrics{
		view:    view,
		calls:   prometheus.NewDesc(namespace+"_commands_total", "Commands executed.", []string{"command"}, nil),
		seconds: prometheus.NewDesc(namespace+"_command_seconds_total", "Execution time of commands, excluding the wait for the commit.", []string{"command"}, nil),
		errors:  prometheus.NewDesc(namespace+"_error_replies_total", "Error replies, by their first word.", []string{"error"}, nil),
	})
}

// slowScriptMetric exports the script that blocks the node.
type slowScriptMetric struct {
	health *engine.Health
	desc   *prometheus.Desc
}

// Describe implements prometheus.Collector.
func (m slowScriptMetric) Describe(to chan<- *prometheus.Desc) { to <- m.desc }

// Collect implements prometheus.Collector.
func (m slowScriptMetric) Collect(to chan<- prometheus.Metric) {
	name, seconds := "", 0.0
	if s := m.health.SlowScript.Load(); s != nil {
		name, seconds = s.Name, time.Since(s.Since).Seconds()
	}
	to <- prometheus.MustNewConstMetric(m.desc, prometheus.GaugeValue, seconds, name)
}

// commandMetrics exports the counters by command and by error.
type commandMetrics struct {
	view                   func() *engine.View
	calls, seconds, errors *prometheus.Desc
}

// Describe implements prometheus.Collector.
func (m commandMetrics) Describe(to chan<- *prometheus.Desc) {
	to <- m.calls
	to <- m.seconds
	to <- m.errors
}

// Collect implements prometheus.Collector.
func (m commandMetrics) Collect(to chan<- prometheus.Metric) {
	count := func(d *prometheus.Desc, label string, n float64) {
		to <- prometheus.MustNewConstMetric(d, prometheus.CounterValue, n, label)
	}
	v := m.view()
	for _, c := range v.ByCommand {
		count(m.calls, c.Name, float64(c.Calls))
		count(m.seconds, c.Name, c.Total.Seconds())
	}
	other := v.ErrorReplies
	for _, word := range countedErrors {
		count(m.errors, word, float64(v.Errors[word]))
		other -= min(other, v.Errors[word])
	}
	count(m.errors, "other", float64(other))
}
