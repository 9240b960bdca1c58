// Package mirrorcmd implements `redoubt mirror`, the daemon of packages internal/storage/region/mirror and internal/app/region.
package mirrorcmd
