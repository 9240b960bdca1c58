package tlsconn

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"runtime"
	"time"

	"github.com/redoubtdb/redoubt/internal/net/quickack"
)

// maxHandshake is how many bytes a client may send for its handshake. A hello
// and a chain of certificates take a few thousand.
const maxHandshake = 32 << 10

var errLong = errors.New("the client's handshake is too large")

// ErrHandshake wraps every error of Agree.
var ErrHandshake = errors.New("node: TLS handshake failed")

// ErrSilent reports a client that closed the connection before it sent anything.
var ErrSilent = errors.New("the client sent nothing")

// Slots limit how many handshakes compute at the same time.
type Slots chan struct{}

// NewSlots returns one slot for every two CPUs.
func NewSlots() Slots { return make(Slots, max(1, runtime.GOMAXPROCS(0)/2)) }

// handshake is the state of a handshake in progress.
type handshake struct {
	slots    Slots // nil for a client
	took     func(bytes int)
	received int
}

// Agree runs the server's handshake within timeout. It reports the size of each read to took, unless that is nil:
// those bytes stay in memory until the handshake ends.
func (t *Conn) Agree(timeout time.Duration, took func(bytes int)) error {
	h := t.transport.handshake
	h.took = took
	h.slots <- struct{}{}
	err := t.SetDeadline(time.Now().Add(timeout))
	if err == nil {
		err = t.Handshake()
	}
	t.transport.handshake = nil
	<-h.slots
	if err == nil {
		err = t.SetDeadline(time.Time{})
	}
	if errors.Is(err, io.EOF) && h.received == 0 {
		err = ErrSilent
	}
	if err != nil {
		return fmt.Errorf("%w: %w", ErrHandshake, err)
	}
	quickack.Now(t.Socket())
	return nil
}

// Connect runs a client's handshake over nc. It takes no slot, and closes nc if ctx ends first.
func Connect(ctx context.Context, nc net.Conn, config *tls.Config) (*Conn, error) {
	t := over(nc, nil)
	t.Conn = tls.Client(&t.transport, config)
	err := t.HandshakeContext(ctx)
	t.transport.handshake = nil
	return t, err
}

// read gives up the slot while it waits for the peer.
func (h *handshake) read(nc net.Conn, b []byte) (int, error) {
	if h.slots == nil {
		return nc.Read(b)
	}
	<-h.slots
	n, err := nc.Read(b)
	if h.received += n; h.received > maxHandshake {
		n, err = 0, errLong
	}
	if h.took != nil {
		h.took(n)
	}
	h.slots <- struct{}{}
	return n, err
}
