// Package componentcmd implements the processes of a host: `redoubt node`, `agent` and `relay`. Each turns flags into
// the configuration of the package that does the work, and runs it until the command's context is canceled.
package componentcmd
