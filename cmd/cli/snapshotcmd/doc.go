// Package snapshotcmd implements `redoubt snapshot` and its subcommands. Nodes and control planes run some of them as
// child processes, so their flags and JSON output must stay compatible between versions.
package snapshotcmd
