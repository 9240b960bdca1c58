// Package managed is the part of the commands that works on a control plane's clusters and snapshots. [Call] is the
// control plane's half of the verbs that also work without one, such as `redoubt failover` and `redoubt snapshot`.
package managed
