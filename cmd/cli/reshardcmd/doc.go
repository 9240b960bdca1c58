// Package reshardcmd implements `redoubt reshard`, which plans a resharding, starts it and shows its progress.
// Package jobs/reshard does the work.
package reshardcmd
