// Package output writes what commands show: tables, JSON, times, sizes, quoted arguments, progress, prompts and logs.
// It connects to nothing. Package describe has the texts about a cluster's state.
package output
