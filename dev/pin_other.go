//go:build !linux

package dev

import "context"

// pinShared has nothing to do: these systems give all connections to a shared port to one listener.
func pinShared(context.Context, string) error { return nil }
