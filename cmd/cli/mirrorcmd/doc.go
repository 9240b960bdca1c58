// Package mirrorcmd implements `redoubt mirror`, the daemon of packages region/mirror and jobs/switchover.
package mirrorcmd
