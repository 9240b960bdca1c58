// Package regions tests a primary region and its standby on real processes, through the CLI and Redis clients. Each
// region reaches the other's bucket through a proxy, which the tests cut.
package regions
