package floating

import (
	"errors"
	"syscall"
)

// allowAbsent lets a socket of either IP version bind an address that no interface has. It needs no privilege.
func allowAbsent(_, _ string, c syscall.RawConn) (err error) {
	unusable := c.Control(func(fd uintptr) { err = syscall.SetsockoptInt(int(fd), syscall.SOL_IP, syscall.IP_FREEBIND, 1) })
	return errors.Join(unusable, err)
}
