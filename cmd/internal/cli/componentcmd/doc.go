// Package componentcmd implements the production servers: `redoubt node`, `agent`, `relay` and `control`. Each turns
// flags into the configuration of the package that does the work, and runs it until the command's context is
// canceled.
package componentcmd
