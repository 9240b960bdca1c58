package relay

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"runtime"
	"sync"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/internal/net/tlsconn"
	"github.com/redoubtdb/redoubt/relay/channel"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// forwarded is a client, its relay, and the node's end of the channel.
type forwarded struct {
	client net.Conn
	relay  *Relay
	node   *channel.Framed
	served chan *Client // when the relay's own node is the target, which it is after the first
}

// eachWay runs a test for plain and TLS clients, with and without loops.
func eachWay(t *testing.T, test func(*testing.T, *forwarded)) {
	for _, overTLS := range []bool{false, true} {
		for _, loops := range []bool{true, false} {
			t.Run(fmt.Sprintf("tls=%v,loops=%v", overTLS, loops), func(t *testing.T) {
				t.Parallel()
				test(t, forward(t, overTLS, loops))
			})
		}
	}
}

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func forward(t *testing.T, overTLS, loops bool) *forwarded {
	id, err := channel.NewIdentity()
	must(t, err)
	config := id.Accepting(func(string) bool { return true })
	ln, err := tls.Listen("tcp", "127.0.0.1:0", config)
	must(t, err)
	defer ln.Close()
	f, asked := &forwarded{served: make(chan *Client, 1)}, 0
	f.relay = start(t, func(c *Config) {
		c.NoLoops, c.slack = !loops, time.Minute
		c.Find = func(context.Context) (Target, error) {
			asked++
			return Target{Here: asked > 1, Addr: ln.Addr().String(), Key: id.Key(), Over: goesOn}, nil
		}
		c.Serve = func(_ *Relay, c *Client) { f.served <- c }
		c.Handshake = func(nc net.Conn) (net.Conn, error) {
			conn := tlsconn.New(nc, config, tlsconn.NewSlots())
			return conn, conn.Agree(time.Minute, nil)
		}
	})
	socket, err := net.Dial("tcp", f.relay.Addr())
	must(t, err)
	t.Cleanup(func() { socket.Close() })
	if f.client = socket; overTLS {
		f.client = tls.Client(socket, config)
	}
	must(t, socket.SetDeadline(time.Now().Add(testenv.Patience)))
	send(t, f.client, "first")

	nc, err := ln.Accept()
	must(t, err)
	t.Cleanup(func() { nc.(*tls.Conn).NetConn().Close() })
	must(t, nc.SetDeadline(time.Now().Add(testenv.Patience)))
	_, err = channel.Receive(nc)
	must(t, err, channel.Answer(nc, ""))
	f.node = &channel.Framed{Conn: nc}
	receive(t, f.node, "first")

	f.relay.loops.mu.Lock()
	defer f.relay.loops.mu.Unlock()
	if got := len(f.relay.loops.pollers) > 0; got != (loops && runtime.GOOS == "linux") {
		t.Fatalf("a loop runs: %v", got)
	}
	return f
}

func send(t *testing.T, nc net.Conn, s string) {
	t.Helper()
	if _, err := io.WriteString(nc, s); err != nil {
		t.Error(err)
	}
}

func receive(t *testing.T, nc net.Conn, want string) {
	t.Helper()
	got := make([]byte, len(want))
	if n, err := io.ReadFull(nc, got); err != nil || string(got) != want {
		t.Errorf("got %.40q (%d bytes), %v, want %.40q (%d bytes)", got, n, err, want, len(want))
	}
}

// fill writes until the receiver's buffers, and so the relay's, are full. It returns a function that waits for the rest.
func fill(t *testing.T, nc net.Conn, data []byte) (wait func()) {
	const piece = 50_001
	progress := make(chan struct{}, len(data)/piece+1)
	var wg sync.WaitGroup
	wg.Go(func() {
		for ; len(data) > 0; data = data[min(piece, len(data)):] {
			if _, err := nc.Write(data[:min(piece, len(data))]); err != nil {
				return
			}
			progress <- struct{}{}
		}
	})
	for {
		select {
		case <-progress:
		case <-time.After(20 * time.Millisecond): // ending early only makes the test less demanding
			return wg.Wait
		}
	}
}

// flood is more than the buffers of two sockets hold.
var flood = sync.OnceValue(func() []byte {
	b := make([]byte, 12<<20)
	rand.NewChaCha8([32]byte{}).Read(b)
	return b
})

// A full socket in one direction loses nothing, and does not hold up the other direction.
func TestForwardingToSlowReaders(t *testing.T) {
	eachWay(t, func(t *testing.T, f *forwarded) {
		for _, ends := range [][2]net.Conn{{f.client, f.node}, {f.node, f.client}} {
			from, to := ends[0], ends[1]
			wait := fill(t, from, flood())
			send(t, to, "meanwhile")
			receive(t, from, "meanwhile")
			receive(t, to, string(flood()))
			wait()
			send(t, from, "afterwards")
			receive(t, to, "afterwards")
		}
	})
}

func TestForwardingPartialFrames(t *testing.T) {
	const frame = "\x00\x00\x00\x00\x02ok"
	eachWay(t, func(t *testing.T, f *forwarded) {
		for cut := range len(frame) {
			send(t, f.node.Conn, frame+frame[:cut])
			receive(t, f.client, "ok")
			send(t, f.node.Conn, frame[cut:]+frame)
			receive(t, f.client, "okok")
		}
	})
}

// A client that the node moves on leaves the loop, and each byte that it has sent arrives once.
func TestForwardedClientMoves(t *testing.T) {
	eachWay(t, func(t *testing.T, f *forwarded) {
		send(t, f.node, "last reply")
		send(t, f.client, "in flight,")
		must(t, f.node.MoveOn(json.RawMessage(`{"db":3}`), []byte("unexecuted,"), 100, time.Minute), f.node.Close())
		receive(t, f.client, "last reply")
		c := <-f.served
		defer c.Conn.Close()
		if string(c.State) != `{"db":3}` || socketOf(c.Conn) == nil {
			t.Errorf("state %s, over %T", c.State, c.Conn)
		}
		must(t, f.relay.Close()) // the connection is no longer the relay's
		send(t, f.client, "later")
		receive(t, channel.Unread(c.Conn, c.Early), "unexecuted,in flight,later")
		send(t, c.Conn, "next reply")
		receive(t, f.client, "next reply")
	})
}

// A client that has closed its sending side still gets its replies.
func TestForwardingHalfClose(t *testing.T) {
	eachWay(t, func(t *testing.T, f *forwarded) {
		send(t, f.client, "last")
		must(t, f.client.(interface{ CloseWrite() error }).CloseWrite())
		if got, err := io.ReadAll(f.node); string(got) != "last" || err != nil {
			t.Errorf("the node got %q, %v", got, err)
		}
		send(t, f.node, "reply")
		must(t, f.node.Close())
		if got, err := io.ReadAll(f.client); string(got) != "reply" || err != nil {
			t.Errorf("the client got %q, %v", got, err)
		}
	})
}

func TestCloseWithAStuckClient(t *testing.T) {
	eachWay(t, func(t *testing.T, f *forwarded) {
		wait := fill(t, f.node, flood())
		must(t, f.relay.Close())
		got, _ := io.ReadAll(f.client)
		if !bytes.HasPrefix(flood(), got) {
			t.Error("the client got bytes that were not sent")
		}
		f.node.Conn.(*tls.Conn).NetConn().Close()
		wait()
	})
}

// Otherwise the node would keep the session, and serve a blocked pop to a client that is gone.
func TestNodeLearnsOfAClientReset(t *testing.T) {
	eachWay(t, func(t *testing.T, f *forwarded) {
		socket := f.client
		if secure, ok := socket.(*tls.Conn); ok {
			socket = secure.NetConn()
		}
		must(t, socket.(*net.TCPConn).SetLinger(0), socket.Close(), f.node.SetDeadline(time.Now().Add(testenv.Patience)))
		if got, err := io.ReadAll(f.node); len(got) > 0 || err != nil {
			t.Errorf("the node got %q, %v", got, err)
		}
	})
}

// Each socket has a blocked writer while the loop reads from it.
func TestForwardingBothWaysAtOnce(t *testing.T) {
	eachWay(t, func(t *testing.T, f *forwarded) {
		defer fill(t, f.client, flood())()
		defer fill(t, f.node, flood())()
		var wg sync.WaitGroup
		wg.Go(func() { receive(t, f.node, string(flood())) })
		receive(t, f.client, string(flood()))
		wg.Wait()
	})
}

// A node that gives up a move has not returned the unexecuted requests. Continuing would skip them.
func TestNoMoveWithoutTheRest(t *testing.T) {
	for _, rest := range []string{"", "\x02\x00\x00\x00\x02a"} {
		f := forward(t, false, true)
		send(t, f.node.Conn, "\x01\x00\x00\x00\x02{}"+rest)
		_, err := io.ReadAll(f.node)
		must(t, err, f.node.Close())
		if got, err := io.ReadAll(f.client); len(got) > 0 || err != nil || len(f.served) > 0 {
			t.Errorf("after %q the client was not closed: %q, %v", rest, got, err)
		}
	}
}
