// Package describe formats the cluster state and results that more than one command group prints, so that they use
// the same words. It reads nothing from a cluster.
package describe
