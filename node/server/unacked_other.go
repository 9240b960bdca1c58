//go:build !linux

package server

// unacknowledged is known only on Linux.
func (c *conn) unacknowledged() int { return 0 }
