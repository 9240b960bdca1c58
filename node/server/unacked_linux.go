package server

import "golang.org/x/sys/unix"

// unacknowledged returns how many bytes were written to the connection's socket, and have not reached the client's
// machine. It returns 0 if that is unknown, as for a stream.
func (c *conn) unacknowledged() (n int) {
	if c.watched != nil {
		_ = c.watched.Control(func(fd uintptr) { n, _ = unix.IoctlGetInt(int(fd), unix.SIOCOUTQ) })
	}
	return n
}
