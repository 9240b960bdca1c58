// Package changescmd implements `redoubt changes` and `redoubt history`, directly or through the control plane.
// Package jobs/changes reads and delivers the changes.
package changescmd
