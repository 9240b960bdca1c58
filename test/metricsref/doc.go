// Package metricsref generates docs/reference/metrics.md from the collectors of the node, the agent and the
// control plane. Its test fails when the page is stale; run it with -update to rewrite the page.
package metricsref
