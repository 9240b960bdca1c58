// Package importcmd implements `redoubt import`, the live migration from Redis or Valkey. Package
// jobs/importer does the work; package snapshotcmd imports files.
package importcmd
