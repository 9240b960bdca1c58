package sim

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"time"
)

// An exchange is what one forwarded client sends and must receive around a failure of the primary. The workloads
// accept a closed connection as an unknown outcome. An exchange accepts it only beyond a limit of resumption.
type exchange struct {
	key                   string
	before, during, after dialogue
	tooLarge              bool // to be resumed

	conn net.Conn
}

// dialogue is requests and their replies, as they are on the wire.
type dialogue struct{ requests, replies string }

var errConnectionClosed = errors.New("the connection was closed")

// open connects to a node's primary port, logs in, and stores the data.
func (x *exchange) open(ctx context.Context, via *Node) (err error) {
	if x.conn, err = via.shard.Admin.Network.DialContext(ctx, "tcp", via.PrimaryAddr); err != nil {
		return err
	}
	hello := dialogue{encodeCommand("SET", x.key, "") + encodeCommand("DEL", x.key), "+OK\r\n:1\r\n"}
	if login := via.shard.login; login.User != "" {
		hello = dialogue{"PING\r\n" + encodeCommand("AUTH", login.User, login.Password) + hello.requests, "-NOAUTH Authentication required.\r\n+OK\r\n" + hello.replies}
	}
	if err = x.talk(hello, x.before); err != nil {
		x.conn.Close()
	}
	return err
}

// begin sends the requests that the failure interrupts.
func (x *exchange) begin() error { return x.send(x.during.requests) }

// finish checks the replies and the data, and deletes the key. It reports whether the connection was rightly closed instead.
func (x *exchange) finish() (closed bool, err error) {
	defer x.conn.Close()
	switch err := x.receive(x.during.replies); {
	case errors.Is(err, errConnectionClosed) && x.tooLarge:
		return true, nil
	case err != nil:
		return false, err
	}
	return false, x.talk(x.after, dialogue{encodeCommand("DEL", x.key), ":1\r\n"})
}

func (x *exchange) talk(dialogues ...dialogue) error {
	for _, d := range dialogues {
		if err := x.send(d.requests); err != nil {
			return err
		}
		if err := x.receive(d.replies); err != nil {
			return err
		}
	}
	return nil
}

func (x *exchange) send(requests string) error {
	_ = x.conn.SetWriteDeadline(time.Now().Add(recoverWithin)) // if it is closed, the write says so
	if _, err := io.WriteString(x.conn, requests); err != nil {
		return fmt.Errorf("%s: %w", x.key, err)
	}
	return nil
}

// receive compares bytes as they arrive, so even a connection that is closed has had only true replies.
func (x *exchange) receive(want string) error {
	_ = x.conn.SetReadDeadline(time.Now().Add(recoverWithin)) // if it is closed, the read says so
	got := make([]byte, len(want))
	for at := 0; at < len(want); {
		n, err := x.conn.Read(got[at:])
		if string(got[at:at+n]) != want[at:at+n] {
			return fmt.Errorf("%s: the replies from byte %d on are %.60q, want %.60q", x.key, at, got[at:at+n], want[at:])
		}
		if at += n; err != nil {
			if !errors.Is(err, os.ErrDeadlineExceeded) {
				err = errConnectionClosed
			}
			return fmt.Errorf("%s: after %d of %d bytes of replies: %w", x.key, at, len(want), err)
		}
	}
	return nil
}
