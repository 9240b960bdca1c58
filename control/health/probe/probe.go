// Package probe checks managed clusters as an application sees them.
//
// Each machine runs a [Prober]. It connects to its own relay and to each shard's primary at the ports of clients,
// verifies the certificates as a client does, and asks whether a client would be admitted and its write be accepted. The
// results stay in memory, from where the machine's vitals and metrics take them. Package health judges them.
//
// A probe proves an observer's key. Registering that key is its only write to etcd.
package probe

import (
	"time"

	"github.com/redoubtdb/redoubt/internal/telemetry/insight"
)

// Report is what one machine has seen. Servers exchange the JSON form.
type Report struct {
	Running time.Duration `json:"running_ns"`
	// Clusters has an entry for each endpoint. It is empty until the cluster has been created and probed.
	Clusters map[string]Cluster `json:"clusters"`
}

// Cluster is the latest results for one cluster.
type Cluster struct {
	Endpoint  Result         `json:"endpoint,omitzero"`   // through the machine's own relay
	Primaries map[int]Result `json:"primaries,omitempty"` // by shard
	// FailuresPerMinute is the insight.SustainedRate of connections that the relay refused or closed abnormally.
	FailuresPerMinute float64 `json:"failures_per_minute,omitempty"`
}

// Result is that of one probe.
type Result struct {
	insight.Verdict
	// Node is the primary that was meant. It is empty if there was none, and for an endpoint in cluster mode.
	// Verdict.For begins again when it changes.
	Node string        `json:"node,omitempty"`
	Took time.Duration `json:"took_ns"`
	Age  time.Duration `json:"age_ns"` // by the machine's own clock
	// Interruptions is how often in the last minute a TCP connection to a primary succeeded only after a second or more.
	Interruptions int `json:"interruptions,omitempty"`

	ended  time.Time
	streak insight.Streak
}

// followedBy returns the result of the next probe on the same path.
func (r Result) followedBy(v insight.Verdict, node string, took time.Duration, now time.Time) Result {
	if node != r.Node {
		r.streak = insight.Streak{}
	}
	// A probe gives up sooner than that. If it took longer, this machine has stalled, and not the path.
	v = r.streak.Add(v, now.Add(-min(took, Every/2)), now)
	return Result{Verdict: v, Node: node, Took: took, ended: now, streak: r.streak}
}

func (r Result) aged(now time.Time) Result {
	if !r.ended.IsZero() {
		r.Age = now.Sub(r.ended)
	}
	return r
}

func (c Cluster) fails() bool {
	for _, r := range c.Primaries {
		if r.Outcome.Fails() {
			return true
		}
	}
	return c.Endpoint.Outcome.Fails()
}
