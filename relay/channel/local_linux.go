package channel

import (
	"cmp"
	"net"
	"os"

	"golang.org/x/sys/unix"
)

const hasLocalSockets = true

// ownUser is a variable for tests.
var ownUser = os.Geteuid()

// checkUser fails unless the peer of a Unix socket runs as this process's user. A peer in another container has no
// process ID here, and its user ID may be a placeholder.
func checkUser(nc net.Conn) error {
	raw, err := nc.(*net.UnixConn).SyscallConn()
	if err != nil {
		return err
	}
	var peer *unix.Ucred
	closed := raw.Control(func(fd uintptr) { peer, err = unix.GetsockoptUcred(int(fd), unix.SOL_SOCKET, unix.SO_PEERCRED) })
	if err = cmp.Or(closed, err); err == nil && (int(peer.Uid) != ownUser || peer.Pid == 0) {
		return errOtherUser
	}
	return err
}
