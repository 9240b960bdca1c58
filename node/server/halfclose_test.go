package server

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"os"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/test/bubble"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// eachHalfClose runs a test for each way to stop sending. halfClose returns once the server has noticed.
func eachHalfClose(t *testing.T, test func(t *testing.T, s *served, c *commandtest.Talker, halfClose func())) {
	type dialer func(*testing.T, *served) (c *commandtest.Talker, closeWrite func() error)
	overTLS := func(version uint16, closeWrite func(*tlsClient) error) dialer {
		return func(t *testing.T, s *served) (*commandtest.Talker, func() error) {
			c := talkTLS(t, s, version)
			return c.Talker, func() error { return closeWrite(c) }
		}
	}
	closeNotify := func(c *tlsClient) error { return c.tls.CloseWrite() }
	for name, dial := range map[string]dialer{
		"plain": func(t *testing.T, s *served) (*commandtest.Talker, func() error) {
			c := talk(t, s)
			return c, c.Conn.(*net.TCPConn).CloseWrite
		},
		"forwarded": func(t *testing.T, s *served) (*commandtest.Talker, func() error) {
			c := talkForwarded(t, s)
			return c, c.Conn.(*tls.Conn).CloseWrite
		},
		"TLS 1.2":                  overTLS(tls.VersionTLS12, closeNotify),
		"TLS 1.3":                  overTLS(tls.VersionTLS13, closeNotify),
		"TLS without close_notify": overTLS(tls.VersionTLS13, func(c *tlsClient) error { return c.socket.CloseWrite() }),
		"TLS within a record": overTLS(tls.VersionTLS13, func(c *tlsClient) error {
			c.sendRaw(c.records(func() { c.Send("PING") })[:7])
			return c.socket.CloseWrite()
		}),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := serve(t)
			c, closeWrite := dial(t, s)
			out := s.conn(c).out
			test(t, s, c, func() {
				if err := closeWrite(); err != nil {
					t.Fatal(err)
				}
				s.until("the end of the input", func() bool {
					out.mu.Lock()
					defer out.mu.Unlock()
					return out.owed || out.err != nil
				})
			})
		})
	}
}

func expectRest(t *testing.T, c *commandtest.Talker, want string) {
	t.Helper()
	c.Conn.SetReadDeadline(time.Now().Add(testenv.Patience))
	if got, err := io.ReadAll(c.R); string(got) != want || err != nil && !errors.Is(err, io.EOF) {
		t.Errorf("got %q, %v, want %q", got, err, want)
	}
}

func TestHalfCloseIsAnsweredAfterTheCommit(t *testing.T) {
	for name, last := range map[string]string{"nothing": "", "a partial command": "*2\r\n$3\r\nGET", "a blocked command": "BLPOP list 0"} {
		t.Run("then "+name, func(t *testing.T) {
			eachHalfClose(t, func(t *testing.T, s *served, c *commandtest.Talker, halfClose func()) {
				s.log.Hold()
				c.Send("SET k v\r\nMULTI\r\nINCR n\r\nEXEC\r\nGET k\r\n" + last)
				halfClose()
				s.blocked(0)
				s.log.Release()
				expectRest(t, c, "+OK\r\n+OK\r\n+QUEUED\r\n*1\r\n:1\r\n$1\r\nv\r\n")
			})
		})
	}
}

func TestHalfCloseGetsNoUncommittedReply(t *testing.T) {
	eachHalfClose(t, func(t *testing.T, s *served, c *commandtest.Talker, halfClose func()) {
		s.log.Hold()
		c.Send("SET k v")
		halfClose()
		s.log.StepDown()
		expectRest(t, c, "")
	})
}

// endsWhenWoken is a client whose input ends just as the engine wakes it.
type endsWhenWoken struct{ net.Conn }

func (c endsWhenWoken) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if errors.Is(err, os.ErrDeadlineExceeded) {
		err = io.EOF
	}
	return n, err
}

func TestHalfCloseGetsAnElementThatWasPopped(t *testing.T) {
	s := serve(t)
	server, client := pair(t)
	s.receive(endsWhenWoken{server}, Arrival{})
	c := talkOver(t, s, client, client)
	c.Send("BLPOP list 0")
	s.blocked(1)
	talk(t, s).Ask("RPUSH list x")
	if got := c.Reply(); got != "[list x]" {
		t.Error(got)
	}
}

// A client that has given up looks like one that has half-closed. It must not count toward maxclients for a whole outage.
func TestClosedClientDoesNotOutlastAStalledLog(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		s := servePipes(t)
		s.log.Hold()
		nc := s.pipe()
		io.WriteString(nc, "SET k v\r\n")
		nc.Close()
		time.Sleep(time.Minute)
		if s.Clients() != 0 {
			t.Error("the client is still connected")
		}
	})
}
