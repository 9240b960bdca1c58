// Package servercmd implements `redoubt server`, which runs everything on one machine, and the subcommands that
// manage an installation's machines.
package servercmd
