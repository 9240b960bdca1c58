package server

import (
	"net"
	"syscall"

	"golang.org/x/sys/unix"
)

// atOnce writes to a connection what that takes without waiting for the client: whoever waited for it could not
// read on meanwhile, and a client that sends all it has to ask before it reads an answer would never
// come to that.
type atOnce interface {
	// WriteNow writes the beginning of b, as much as can be. One goroutine writes at a time.
	WriteNow(b []byte) (int, error)
}

// bySocket is atOnce for a connection that does not do it by itself.
type bySocket struct {
	raw syscall.RawConn // of the socket; nil: nothing can be written at once
	tls net.Conn        // what speaks TLS over it; nil: nothing does

	// Of the write under way, for the methods that RawConn calls.
	b     []byte
	n     int
	err   error
	write func(fd uintptr) bool
	ask   func(fd uintptr)
}

// fewUnsent is how many bytes an empty send buffer takes for sure, whatever TLS makes of them.
const fewUnsent = 4 << 10

func newAtOnce(nc net.Conn) atOnce {
	if now, ok := nc.(atOnce); ok {
		return now
	}
	a := &bySocket{}
	tcp, plain := nc.(*net.TCPConn)
	for inner := nc; tcp == nil; {
		over, ok := inner.(interface{ NetConn() net.Conn })
		if !ok {
			return a
		}
		inner = over.NetConn()
		tcp, _ = inner.(*net.TCPConn)
	}
	if !plain {
		a.tls = nc
	}
	a.raw, a.err = tcp.SyscallConn()
	a.write, a.ask = a.tryWrite, a.countUnsent
	return a
}

// WriteNow implements atOnce.
func (a *bySocket) WriteNow(b []byte) (int, error) {
	switch {
	case a.raw == nil:
		return 0, a.err
	case a.tls == nil:
		a.b, a.n, a.err = b, 0, nil
		err := a.raw.Write(a.write)
		a.b = nil
		if err == nil {
			err = a.err
		}
		return a.n, err
	case len(b) > fewUnsent:
		return 0, nil
	}
	// A record of TLS is written as a whole or not at all.
	if err := a.raw.Control(a.ask); err != nil || a.err != nil || a.n > 0 {
		return 0, err
	}
	return a.tls.Write(b)
}

// tryWrite implements the function that RawConn.Write calls.
func (a *bySocket) tryWrite(fd uintptr) bool {
	for {
		n, err := syscall.Write(int(fd), a.b)
		switch err {
		case nil:
			a.n = n
		case syscall.EINTR:
			continue
		case syscall.EAGAIN:
		default:
			a.err = err
		}
		return true
	}
}

// countUnsent asks how much the client has not taken yet.
func (a *bySocket) countUnsent(fd uintptr) { a.n, a.err = unix.IoctlGetInt(int(fd), unix.TIOCOUTQ) }
