// Package mirrorcmd implements `redoubt mirror`, the daemon of packages internal/region/mirror and internal/jobs/region.
package mirrorcmd
