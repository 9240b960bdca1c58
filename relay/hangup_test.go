package relay

import (
	"context"
	"crypto/tls"
	"io"
	"net"
	"syscall"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/relay/channel"
	"github.com/redoubtdb/redoubt/relay/resume"
	"github.com/redoubtdb/redoubt/test/bubble"
)

// A request that reaches a closed socket resets it, which discards the replies that it has not sent yet.
func TestLastRepliesReachAClientThatStillSends(t *testing.T) {
	replies := string(flood()[:256<<10]) // more than the client's socket takes
	check := func(t *testing.T, link io.Reader, client net.Conn) {
		_, _ = io.Copy(io.Discard, link) // until the relay closes it
		for range 100 {
			_, _ = io.WriteString(client, "more")
		}
		receive(t, client, replies)
	}
	eachResumable(t, func(t *testing.T, s *scripted, l *primaryLink) {
		send(t, l, unconfirmed(replies)+string(channel.AppendEnd(nil, resume.Unlogged)))
		check(t, l, s.client)
		s.closed(resume.Unlogged)
	})
	eachWay(t, func(t *testing.T, f *forwarded) {
		send(t, f.node, replies)
		must(t, f.node.Conn.(*tls.Conn).CloseWrite())
		check(t, f.node, f.client)
	})
}

func TestResetEndsTheWaitForANode(t *testing.T) {
	waits := make(chan context.Context)
	r := start(t, func(c *Config) {
		c.Find = func(ctx context.Context) (Target, error) {
			waits <- ctx
			return Target{}, goesOn(ctx)
		}
	})
	nc, err := net.Dial("tcp", r.Addr())
	must(t, err)
	send(t, nc, "LPOP q\r\n")
	wait := <-waits
	must(t, nc.(*net.TCPConn).SetLinger(0), nc.Close())
	if err := goesOn(wait); err != context.Canceled {
		t.Errorf("the wait ended with %v", err)
	}
}

func TestInputDuringTheWaitIsKeptAndBounded(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		client, _ := overPipes(t, nil, func(context.Context) (Target, error) {
			time.Sleep(2 * time.Second)
			return Target{Here: true}, nil
		})
		must(t, client.SetWriteDeadline(time.Now().Add(time.Second)))
		n, _ := client.Write(flood())
		if n != maxReadAhead {
			t.Errorf("the relay has read %d bytes", n)
		}
		receive(t, client, "served "+string(flood()[:n])+"\n")
	})
}

func TestGaveUp(t *testing.T) {
	for _, c := range []struct {
		err     error
		silence time.Duration
		want    bool
	}{
		{io.EOF, 0, false},
		{io.ErrUnexpectedEOF, halfCloseWithin, false},
		{io.EOF, halfCloseWithin + 1, true},
		{syscall.ECONNRESET, 0, true},
	} {
		if gaveUp(c.err, c.silence) != c.want {
			t.Errorf("%+v", c)
		}
	}
}
