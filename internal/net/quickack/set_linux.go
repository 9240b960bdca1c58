package quickack

import "golang.org/x/sys/unix"

func set(fd uintptr) {
	_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_QUICKACK, 1) // fails on a Unix socket, which has no ACKs
}
