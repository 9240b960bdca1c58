package channel

import (
	"errors"
	"io"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/internal/net/tlsconn"
)

func TestLocalLinkNeedsBothKeysAndOneUser(t *testing.T) {
	const addr = "127.0.0.1:1" // only part of the socket's name
	node, _ := NewIdentity()
	relay, _ := NewIdentity()
	stranger, _ := NewIdentity()
	ln, err := ListenLocal(addr, node.Key())
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	connect := func(from, to *Identity) (near, far *Local, nearErr, farErr error) {
		done := make(chan struct{})
		go func() {
			defer close(done)
			near, nearErr = from.DialLocal(t.Context(), addr, node.Key())
		}()
		nc, err := ln.Accept()
		if err != nil {
			t.Fatal(err)
		}
		far, farErr = AcceptLocal(t.Context(), nc, func() (*tlsconn.Conn, error) {
			c := tlsconn.New(nc, to.Accepting(func(key string) bool { return key == relay.Key() }), tlsconn.NewSlots())
			return c, c.Agree(time.Minute, nil)
		})
		<-done
		return near, far, nearErr, farErr
	}

	near, far, nearErr, farErr := connect(relay, node)
	if nearErr != nil || farErr != nil {
		t.Fatal(nearErr, farErr)
	}
	defer far.Close()
	io.WriteString(near, "plain")
	near.Close()
	if got, err := io.ReadAll(far.Socket()); string(got) != "plain" || PeerKey(far.ConnectionState()) != relay.Key() {
		t.Errorf("got %q, %v", got, err)
	}
	if _, _, nearErr, farErr = connect(stranger, node); nearErr == nil || !errors.Is(farErr, errStranger) {
		t.Errorf("an unknown relay: %v, %v", nearErr, farErr)
	}
	if _, _, nearErr, farErr = connect(relay, stranger); !errors.Is(nearErr, errStranger) || farErr == nil {
		t.Errorf("another process on the node's socket: %v, %v", nearErr, farErr)
	}
	ownUser++
	defer func() { ownUser-- }()
	if _, _, nearErr, farErr = connect(relay, node); nearErr != errOtherUser || farErr != errOtherUser {
		t.Errorf("another user: %v, %v", nearErr, farErr)
	}
}
