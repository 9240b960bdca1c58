package server

import (
	"net"
	"syscall"
)

// atOnce is a connection that can be written without waiting for the client. A goroutine that waited could not
// read meanwhile, and would deadlock with a client that sends its whole pipeline before it reads.
type atOnce interface {
	net.Conn
	// WriteNow writes as much of b as the connection accepts. After a short write, the next write must begin
	// with the rest of b. One goroutine writes at a time.
	WriteNow(b []byte) (int, error)
}

// bySocket adds WriteNow to a connection of package net.
type bySocket struct {
	net.Conn
	raw syscall.RawConn // nil: nothing can be written at once

	// Of the write in progress, for the method that RawConn calls.
	b     []byte
	n     int
	err   error
	write func(fd uintptr) bool
}

func newAtOnce(nc net.Conn) atOnce {
	if now, ok := nc.(atOnce); ok {
		return now
	}
	a := &bySocket{Conn: nc}
	if tcp, ok := nc.(*net.TCPConn); ok {
		a.raw, a.err = tcp.SyscallConn()
		a.write = a.tryWrite
	}
	return a
}

// NetConn returns the wrapped connection.
func (a *bySocket) NetConn() net.Conn { return a.Conn }

// WriteNow implements atOnce.
func (a *bySocket) WriteNow(b []byte) (int, error) {
	if a.raw == nil {
		return 0, a.err
	}
	a.b, a.n, a.err = b, 0, nil
	err := a.raw.Write(a.write)
	a.b = nil
	if err == nil {
		err = a.err
	}
	return a.n, err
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
