package channel

import "net"

// Unread returns nc with what was read of it to be read again: a client is told from a node, and
// one that speaks TLS from one that does not, by what it says first.
func Unread(nc net.Conn, early []byte) net.Conn { return &unread{nc, early} }

type unread struct {
	net.Conn
	early []byte
}

// NetConn is the connection below.
func (u *unread) NetConn() net.Conn { return u.Conn }

func (u *unread) Read(b []byte) (int, error) {
	if len(u.early) == 0 {
		return u.Conn.Read(b)
	}
	n := copy(b, u.early)
	if u.early = u.early[n:]; len(u.early) == 0 {
		u.early = nil
	}
	return n, nil
}
