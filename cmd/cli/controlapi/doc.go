// Package controlapi connects a command to the control plane: it finds the address and token, falls back to a running
// `redoubt dev`, and waits for operations. [Run] owns the client for the duration of a command.
package controlapi
