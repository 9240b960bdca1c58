package channel

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"

	"github.com/redoubtdb/redoubt/internal/net/tlsconn"
)

// A local link is a shared link over a Unix socket, between processes of one Unix user. Both sides prove their keys in the
// usual TLS handshake. After the node's answer, they continue without encryption.
//
// The socket is in Linux's abstract namespace, so it needs no setting or file, and ends with its node. Any user can take a
// free name there, and could pass the handshake on to a real node. So each side first asks the kernel for its peer's user.

// The hello of a local link, and its answer. The hello is not JSON, so a TCP port refuses it.
const (
	helloLocal  = "local link 1"
	answerLocal = "ok local"
)

var errOtherUser = errors.New("channel: the peer on the local socket is another Unix user")

// localName includes the port, so that a node which announces a proxy is reached through that.
func localName(addr, key string) string {
	_, port, _ := net.SplitHostPort(addr)
	return "@redoubt/" + port + "/" + key
}

// Local is the connection of a local link, after its hello.
type Local struct {
	net.Conn
	state tls.ConnectionState
}

// ConnectionState identifies the peer.
func (l *Local) ConnectionState() tls.ConnectionState { return l.state }

// Socket returns the connection below.
func (l *Local) Socket() net.Conn { return l.Conn }

// Rebind continues over nc, which is another handle for the same socket. No other call may be in progress.
func (l *Local) Rebind(nc net.Conn) { l.Conn = nc }

// ListenLocal opens the socket of the node with a key, whose own port is at addr. It needs Linux.
func ListenLocal(addr, key string) (net.Listener, error) {
	if !hasLocalSockets {
		return nil, errors.ErrUnsupported
	}
	return net.Listen("unix", localName(addr, key))
}

// DialLocal opens a local link to the node that serves clients at addr and has a key. It fails at once if that node is
// elsewhere, or too old.
func (i *Identity) DialLocal(ctx context.Context, addr, key string) (*Local, error) {
	if !hasLocalSockets {
		return nil, errors.ErrUnsupported
	}
	nc, err := i.dialer.DialContext(ctx, "unix", localName(addr, key))
	if err != nil {
		return nil, err
	}
	return openLocal(ctx, nc, func() (*tlsconn.Conn, error) {
		t, err := tlsconn.Connect(ctx, nc, i.config(func(k string) bool { return k == key }))
		if err == nil {
			err = Answer(t, helloLocal)
		}
		if err == nil {
			err = expectLine(t, answerLocal)
		}
		return t, err
	})
}

// AcceptLocal is the node's side of DialLocal. handshake must verify the peer's key. After an error, nc is closed.
func AcceptLocal(ctx context.Context, nc net.Conn, handshake func() (*tlsconn.Conn, error)) (*Local, error) {
	return openLocal(ctx, nc, func() (*tlsconn.Conn, error) {
		t, err := handshake()
		if err == nil {
			err = expectLine(t, helloLocal)
		}
		if err == nil {
			err = Answer(t, answerLocal)
		}
		return t, err
	})
}

// openLocal drops TLS after greet. That has read nothing ahead: the dialer waits for the answer, and the node for a stream.
func openLocal(ctx context.Context, nc net.Conn, greet func() (*tlsconn.Conn, error)) (*Local, error) {
	keep := context.AfterFunc(ctx, func() { nc.Close() })
	var t *tlsconn.Conn
	err := checkUser(nc)
	if err == nil {
		t, err = greet()
	}
	if !keep() {
		err = ctx.Err()
	}
	if err != nil {
		nc.Close()
		return nil, err
	}
	return &Local{Conn: nc, state: t.ConnectionState()}, nil
}

func expectLine(nc net.Conn, want string) error {
	line, err := ReadLine(nc, len(want)+1)
	if err == nil && line != want {
		return fmt.Errorf("channel: got %q instead of %q", line, want)
	}
	return err
}
