package dev

import (
	"context"
	"errors"
	"net"
	"syscall"

	"golang.org/x/sys/unix"
)

// pinShared makes the kernel give all connections to a shared port to one listener, for as long as that exists, as
// the BSDs do. redis-benchmark --cluster needs that: it takes its seed address for the address of the node that answered.
// The rule belongs to the port's group of listeners, and outlasts the one that sets it here.
func pinShared(ctx context.Context, address string) error {
	control := func(c syscall.RawConn, set func(fd int) error) (err error) {
		raw := c.Control(func(fd uintptr) { err = set(int(fd)) })
		return errors.Join(raw, err)
	}
	lc := net.ListenConfig{Control: func(_, _ string, c syscall.RawConn) error {
		return control(c, func(fd int) error { return unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEPORT, 1) })
	}}
	lc.SetMultipathTCP(false) // such a socket takes no filter
	ln, err := lc.Listen(ctx, "tcp", address)
	if err != nil {
		return err
	}
	defer ln.Close()
	raw, err := ln.(*net.TCPListener).SyscallConn()
	if err != nil {
		return err
	}
	chooseFirst := &unix.SockFprog{Len: 1, Filter: &unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K, K: 0}}
	return control(raw, func(fd int) error {
		return unix.SetsockoptSockFprog(fd, unix.SOL_SOCKET, unix.SO_ATTACH_REUSEPORT_CBPF, chooseFirst)
	})
}
